package trial

import (
	"cmp"
	"context"
	"fmt"
	"path"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

// steadyRequests find a fault that hits one request in ten, in 199 of 200 trials.
const steadyRequests = 50

const repairSteady = "If kcp answers 500, run krop check: it names a workspace with a second ClusterCachedResource, which krop prepare repairs. " +
	"Otherwise read the logs of the shard and of krop."

// checkSteady repeats nothing: each API has answered before.
func (o *order) checkSteady(ctx context.Context) (success, error) {
	for _, api := range []resource{o.at.blueprints(), o.first.instancesOf(trials), o.first.instancesOf(claimants)} {
		if err := api.listSteadily(ctx, func(sent int) bool { return sent < steadyRequests }); err != nil {
			return success{}, err
		}
	}
	return success{message: fmt.Sprintf("%d requests for each API succeed", steadyRequests)}, nil
}

// listSteadily lists for as long as goesOn says, and ends at the first failure.
func (r resource) listSteadily(ctx context.Context, goesOn func(sent int) bool) error {
	for sent := 0; goesOn(sent); sent++ {
		if err := discard(r.open(ctx)); err != nil {
			return fmt.Errorf("request %d for %s has failed: %w", sent+1, path.Base(r.path), err)
		}
	}
	return nil
}

// whileListing does something, and fails if a list fails meanwhile, or one of steadyRequests afterwards.
func (r resource) whileListing(ctx context.Context, do func() error) error {
	const pause = 20 * time.Millisecond
	var isDone atomic.Bool
	var listing errgroup.Group
	listing.Go(func() error {
		return r.listSteadily(ctx, func(int) bool { return concurrent.Sleep(ctx, pause) == nil && !isDone.Load() })
	})
	err := do()
	isDone.Store(true)
	if err := cmp.Or(listing.Wait(), err); err != nil {
		return err
	}
	return r.listSteadily(ctx, func(sent int) bool { return sent < steadyRequests })
}
