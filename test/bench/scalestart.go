package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/retry"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// scaleStart fills one test bed with a released krop, and starts first that and then this one on the same data.
func scaleStart(ctx context.Context, much size) (_ []result, err error) {
	dir, err := os.MkdirTemp("", "krop-bench-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := checkOut(ctx, much.release, dir); err != nil {
		return nil, err
	}
	return onBed(ctx, much, testbed.Options{Checkout: dir, WithoutHost: true}, func(b *bench) ([]result, error) {
		if err := b.stockLayers(ctx, much); err != nil {
			return nil, err
		}
		released, _, err := b.startWithPeak(ctx, much.release, much.stock.large)
		if err = errors.Join(err, useOwnKrop(dir)); err != nil {
			return nil, err
		}
		return b.compareStarts(ctx, much, released)
	})
}

// stockLayers repeats failed creates: they are not what is measured, and filling takes long.
func (b *bench) stockLayers(ctx context.Context, much size) error {
	const steps, tries = 10, 10
	s, err := b.amongLayers(ctx, much, "scale-start")
	if err != nil {
		return err
	}
	mayPass := func(err error) bool { return !apierrors.IsAlreadyExists(err) && ctx.Err() == nil }
	all := stock{count: 1, add: func(ctx context.Context, i int) error {
		return retry.OnError(wait.Backoff{Duration: busyPause, Steps: tries}, mayPass, func() error { return s.create(ctx, stockName(i)) })
	}}
	began := time.Now()
	for step := range steps {
		if err := all.ensure(ctx, much.stock.large*(step+1)/steps); err != nil {
			return err
		}
		fmt.Printf("%d instances after %s\n", all.count, time.Since(began).Round(time.Second))
	}
	// A create answers when all children exist, so what still waits is the resync. The next start does that work again.
	return b.calm(ctx)
}

// useOwnKrop makes the next start in a folder of checkOut that of this checkout's krop.
func useOwnKrop(dir string) error {
	checkout, err := process.Checkout()
	if err != nil {
		return err
	}
	link := filepath.Join(dir, "bin", "krop")
	return errors.Join(os.Remove(link), os.Symlink(filepath.Join(checkout, "bin", "krop"), link))
}

// compareStarts also returns the results of the turns before a failure.
func (b *bench) compareStarts(ctx context.Context, much size, released time.Duration) (results []result, _ error) {
	var own, older sample
	var highest int64
	for range much.rounds {
		took, peak, err := b.startWithPeak(ctx, "krop", much.stock.large)
		if err != nil {
			return results, err
		}
		own.turns, older.turns = append(own.turns, turn{elapsed: took}), append(older.turns, turn{elapsed: released})
		highest = max(highest, peak)
		results = []result{
			own.eachAgainst(&older, "scale-start", 0.25, elapsed),
			newResult("scale-start-memory", 1, fmt.Sprintf("%d MiB", highest/mebi), atMost("1 GiB"), float64(highest)/memoryLimit),
		}
	}
	return results, nil
}

// startWithPeak is startAndReconcile with the peak of anonymous memory, until the servers are calm again.
func (b *bench) startWithPeak(ctx context.Context, name string, instances int) (took time.Duration, peak int64, err error) {
	if err := b.bed.Krop.Stop(); err != nil {
		return 0, 0, err
	}
	defer b.enter(name + ": large start")()
	stop := inBackground(ctx, func(ctx context.Context) {
		wait.UntilWithContext(ctx, func(context.Context) {
			if used, err := b.bed.Krop.Usage(); err == nil { // at first there is no process
				peak = max(peak, used.Anonymous)
			}
		}, pace)
	})
	took, err = b.untilReconciled(ctx, instances)
	err = errors.Join(err, b.calm(ctx))
	if stop(); err == nil {
		fmt.Printf("%s has reconciled %d instances %s after its start, with at most %d MiB\n", name, instances, round(took), peak/mebi)
	}
	return took, peak, err
}
