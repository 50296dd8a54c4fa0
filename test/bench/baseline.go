package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// baselineAim is how much longer than an older krop this one may take.
const baselineAim = 1.1

// briefTurns is the number of turns that last less than a second. Their ratios vary too much for ten to decide baselineAim.
const briefTurns = 3 * turns

// yieldTime is how long an older krop's rollouts yield after a user's write.
const yieldTime = 5 * time.Second

// version is one krop on a test bed of its own, with what was measured of it.
type version struct {
	*contender
	bares, hosteds, edits, prunes, starts sample
}

// besideBaseline compares this krop with that of an older commit. Each needs its own kcp. Both run all the time, and take turns.
func besideBaseline(ctx context.Context, much size) (_ []result, err error) {
	dir, err := os.MkdirTemp("", "krop-bench-")
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	if err := checkOut(ctx, much.baseline, dir); err != nil {
		return nil, err
	}
	much.port = 0
	return onBed(ctx, much, testbed.Options{}, func(own *bench) ([]result, error) {
		return onBed(ctx, much, testbed.Options{Checkout: dir}, func(other *bench) ([]result, error) {
			watching, stop := context.WithCancel(ctx)
			defer stop()
			now, older := own.newVersion("krop"), other.newVersion(much.baseline)
			if err := errors.Join(now.prepareVersion(watching), older.prepareVersion(watching)); err != nil {
				return nil, err
			}
			bursts := much // a collection of kcp's garbage spoils a turn, so there are many
			bursts.rounds = turns
			quick := bursts
			quick.compared = much.operations
			brief := much
			brief.rounds, brief.operations = briefTurns, much.operations*briefTurns/turns
			err := takeTurns(ctx, quick, now, older, (*version).oneByOne, (*version).prune)
			if err == nil {
				err = takeTurns(ctx, brief, now, older, (*version).otherCreates)
			}
			if err == nil {
				err = takeTurns(ctx, bursts, now, older, (*version).burst)
			}
			if err == nil {
				err = takeTurns(ctx, bursts, now, older, (*version).editAll)
			}
			if stop(); err != nil {
				return nil, err
			}
			if err := takeTurns(ctx, much, now, older, (*version).restart); err != nil {
				return nil, err
			}
			return now.compareWith(older), nil
		})
	})
}

// checkOut builds an older commit, for a test bed in an empty folder.
func checkOut(ctx context.Context, commit, dir string) error {
	checkout, err := process.Checkout()
	if err != nil {
		return err
	}
	build := exec.CommandContext(ctx, filepath.Join(checkout, "hack", "older.sh"), commit)
	build.Stderr = os.Stderr
	older, err := build.Output()
	if err != nil {
		return fmt.Errorf("building %s: %w", commit, err)
	}
	return testbed.WithKropOf(strings.TrimSpace(string(older)), checkout, dir)
}

func (b *bench) newVersion(name string) *version {
	v := &version{contender: b.newContender(name, layersOf(b.consumer), b.bed.Krop.Usage)}
	v.bares.what, v.hosteds.what = name+": without children", name+": on the host"
	v.edits.what, v.prunes.what = name+": edit", name+": prune"
	return v
}

func (v *version) prepareVersion(ctx context.Context) error {
	_, err := v.bed.Kubectl(testbed.Host).Apply(ctx, hostRights)
	err = errors.Join(err,
		v.offer(ctx, testbed.Provider, blueprintOf(bares), bares, testbed.Consumer),
		v.offer(ctx, testbed.Provider, blueprintOf(hosteds), hosteds, testbed.Consumer),
		v.offer(ctx, testbed.Provider, blueprintOf(ranges), ranges, testbed.Consumer2),
		v.offer(ctx, testbed.Provider, piecesBlueprint(), pieces, testbed.Consumer2),
		v.offer(ctx, testbed.Provider, layersBlueprint, layers, testbed.Consumer))
	if err != nil {
		return err
	}
	if err := v.bindWithoutRereads(ctx, layers, v.subject); err != nil {
		return err
	}
	return errors.Join(v.warmUp(ctx), v.calm(ctx))
}

func (v *version) otherCreates(ctx context.Context, much size, round int) error {
	count := max(1, much.operations/much.rounds)
	return errors.Join(
		v.measure(&v.bares, func() ([]time.Duration, error) {
			return together(round*count, (round+1)*count, 1, func(i int) error { return create(ctx, v.consumer, bares, instance("Bare", fmt.Sprint("bare", i))) })
		}),
		v.measure(&v.hosteds, func() ([]time.Duration, error) {
			return together(round*count, (round+1)*count, 1, func(i int) error {
				return create(ctx, v.consumer, hosteds, instance("Hosted", fmt.Sprint("hosted", i)))
			})
		}))
}

func (v *version) editAll(ctx context.Context, much size, round int) error {
	if round == 0 { // a rollout would yield to these creates
		if err := errors.Join(v.pieces.ensure(ctx, much.compared), pause(ctx, yieldTime), v.calm(ctx)); err != nil {
			return err
		}
	}
	return v.measure(&v.edits, func() ([]time.Duration, error) {
		return together(0, 1, 1, func(int) error { return v.editPieces(ctx) })
	})
}

func (v *version) prune(ctx context.Context, _ size, round int) error {
	one := instance("Range", fmt.Sprint("range-", round))
	one.Object["spec"] = map[string]any{"count": int64(prunedChildren)}
	if err := errors.Join(create(ctx, v.other, ranges, one), v.calm(ctx)); err != nil {
		return err
	}
	gone, err := v.watchDepartures(ctx, configMaps, "range-")
	if err != nil {
		return err
	}
	defer gone.watcher.Stop()
	return v.measure(&v.prunes, func() ([]time.Duration, error) {
		return together(0, 1, 1, func(int) error {
			_, err := v.other.Resource(ranges).Namespace(namespace).Patch(ctx, one.GetName(), types.MergePatchType, []byte(`{"spec":{"count":0}}`), metav1.PatchOptions{})
			if err != nil {
				return err
			}
			return gone.await(prunedChildren)
		})
	})
}

func (v *version) restart(ctx context.Context, _ size, _ int) error {
	one, err := v.bench.starts(ctx, 1)
	if err == nil {
		v.starts.turns = append(v.starts.turns, one.turns...)
	}
	return err
}

func (v *version) compareWith(older *version) []result {
	report("Beside an older krop (p50 and p99 of bursts and deletes are of the requests alone)",
		&v.bares, &older.bares, &v.untilReady, &older.untilReady, &v.hosteds, &older.hosteds, &v.events, &older.events,
		&v.bursts, &older.bursts, &v.deletes, &older.deletes, &v.edits, &older.edits, &v.prunes, &older.prunes)
	return []result{
		v.bares.against(&older.bares, "baseline-bare", baselineAim, p50),
		v.untilReady.against(&older.untilReady, "baseline-ready", baselineAim, p50),
		v.hosteds.against(&older.hosteds, "baseline-host", baselineAim, p50),
		v.events.against(&older.events, "baseline-event", baselineAim, p50),
		v.bursts.eachAgainst(&older.bursts, "baseline-burst", baselineAim, elapsed),
		v.deletes.eachAgainst(&older.deletes, "baseline-deletes", baselineAim, elapsed),
		v.edits.eachAgainst(&older.edits, "baseline-edit", baselineAim, elapsed),
		v.prunes.eachAgainst(&older.prunes, "baseline-prune", baselineAim, elapsed),
		v.starts.eachAgainst(&older.starts, "baseline-start", baselineAim, elapsed),
		memoryAgainst("baseline-memory", baselineAim, v.anonymous, older.anonymous),
	}
}
