package main

import (
	"context"
	"fmt"
	"slices"
	"time"

	dto "github.com/prometheus/client_model/go"
)

// patiencePerInstance is four times what the slowest krop needs after a start.
const patiencePerInstance = 100 * time.Millisecond

// startAndReconcile stops krop, and returns the time from its start until so many reconciliations have succeeded and none waits.
func (b *bench) startAndReconcile(ctx context.Context, instances int) (time.Duration, error) {
	if err := b.bed.Krop.Stop(); err != nil {
		return 0, err
	}
	defer b.enter("krop: start")()
	return b.untilReconciled(ctx, instances)
}

// untilReconciled is startAndReconcile for a krop that is stopped.
func (b *bench) untilReconciled(ctx context.Context, instances int) (time.Duration, error) {
	began := time.Now()
	if err := b.bed.Krop.Start(ctx); err != nil {
		return 0, err
	}
	var synced, waiting int
	took, err := timeUntil(ctx, began, time.Minute+time.Duration(instances)*patiencePerInstance, func(ctx context.Context) (bool, error) {
		families, err := b.metrics(ctx, b.bed.KropURL())
		if err != nil {
			return false, err
		}
		synced, waiting = sum(families["krop_gc_passes_total"], "synced"), sum(families["krop_gc_queue_depth"])
		return synced >= instances && waiting == 0, nil
	})
	if err != nil {
		return 0, fmt.Errorf("%d of %d instances are reconciled, and %d wait: %w", synced, instances, waiting, err)
	}
	return took, nil
}

// timeUntil asks less often as time passes, since answering costs the server that is measured.
func timeUntil(ctx context.Context, began time.Time, limit time.Duration, isDone func(context.Context) (bool, error)) (time.Duration, error) {
	const shortestPause, precision = 50 * time.Millisecond, 50
	ctx, stop := context.WithTimeout(ctx, limit)
	defer stop()
	for {
		if done, err := isDone(ctx); done || err != nil {
			return time.Since(began), err
		}
		select {
		case <-ctx.Done():
			return 0, ctx.Err()
		case <-time.After(max(shortestPause, time.Since(began)/precision)):
		}
	}
}

// sum adds up the counters or gauges of a family: all, or those with one of these values in a label.
func sum(family *dto.MetricFamily, values ...string) (total int) {
	isWanted := func(label *dto.LabelPair) bool { return slices.Contains(values, label.GetValue()) }
	for _, metric := range family.GetMetric() {
		if len(values) == 0 || slices.ContainsFunc(metric.GetLabel(), isWanted) {
			total += int(metric.GetCounter().GetValue() + metric.GetGauge().GetValue())
		}
	}
	return total
}
