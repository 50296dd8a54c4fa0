package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// disaster breaks what rounds rely on, such as that an acknowledged write is kept. So it happens between two rounds, to instances of
// its own, and ends with the recovery that an administrator would do.
type disaster struct {
	name  string
	steps func(*run, *rand.Rand) []step
}

// disasters take turns, by the seed of the round before.
var disasters = []disaster{
	{"restore of krop", (*run).restoreOfKrop},
	{"lost volume", (*run).lostVolume},
	{"wrong host", (*run).wrongHost},
	{"paused replica", (*run).pausedReplica},
	{"restore of kcp", (*run).restoreOfKCP},
}

// step is a part of a disaster.
type step func(context.Context) error

// Each consumer has these instances in a disaster. All but newer exist before it, and older is protected.
var (
	older   = key{"default", "one"}
	changed = key{"default", "two"}
	dropped = key{passing, "one"}
	newer   = key{passing, "two"}
)

// strike plays a disaster. Afterwards all data must belong to an instance again, without anybody deleting an orphan.
func (r *run) strike(ctx context.Context, seed uint64) error {
	d, random := disasters[seed%uint64(len(disasters))], rand.New(rand.NewPCG(seed, 0))
	if r.skips(d.name) {
		return nil
	}
	r.say("disaster with seed %d: %s", seed, d.name)
	r.tally.disturbed(d.name)
	steps := slices.Concat(
		[]step{r.startRound, r.deletes(keys...), r.tidy, r.publishes(dataDesign(random, seed)), r.settle, r.startRound},
		[]step{r.applies(older, changed, dropped), r.settle, r.writeData},
		r.migrates(seed),
		d.steps(r, random),
		[]step{r.settle, r.inspect},
		// Rounds begin with this design. A protected instance gets it only when its protection ends, and the consent must still be known then.
		[]step{r.startRound, r.publishes(firstDesign()), patiently(r.rolledOut), r.exposes(older), patiently(r.rolledOut), r.checkData},
	)
	for i, next := range steps {
		if err := next(ctx); err != nil {
			return fmt.Errorf("%s, step %d of %d: %w", d.name, i+1, len(steps), err)
		}
	}
	r.say("%s is over: all data is in use, and krop check finds nothing", d.name)
	return nil
}

// dataDesign has data on each plane. Its number is above those of the round before, whose revisions may still be stored.
func dataDesign(random *rand.Rand, seed uint64) design {
	const editsOfRound = 500
	next := firstDesign().numbered(seed)
	next.edit += editsOfRound
	for i := range next.nodes {
		next.nodes[i].childKind, next.nodes[i].naming = dataKind, pick(random, namings)
	}
	return next
}

// patiently repeats a step until it succeeds.
func patiently(try step) step {
	return func(ctx context.Context) error { return until(ctx, convergeWithin, try) }
}

// settle waits until there are the children that instances want, and nothing else. No data may have gone without a request.
func (r *run) settle(ctx context.Context) error {
	err := until(ctx, convergeWithin, func(ctx context.Context) error { return r.compareChildren(ctx, true) })
	return errors.Join(err, r.checkData(ctx))
}

func (r *run) rolledOut(ctx context.Context) error {
	for _, c := range r.consumers {
		if err := c.acceptAll(ctx); err != nil {
			return err
		}
	}
	return r.compareInstances(ctx, true)
}

// inspect runs the checks of a round that need no history.
func (r *run) inspect(ctx context.Context) error {
	if _, err := r.bed.Settled(ctx); err != nil {
		return err
	}
	if !r.short {
		if err := r.awaitIdle(ctx); err != nil {
			return err
		}
	}
	return errors.Join(r.checkData(ctx), crashes(r.bed.Krop), crashes(r.bed.SecondKrop))
}

func (r *run) publishes(next design) step {
	return func(ctx context.Context) error {
		for _, p := range r.providers {
			if err := r.publish(ctx, p, p.after(next)); err != nil {
				return err
			}
		}
		return nil
	}
}

// forAll does something to these instances of all consumers, until it succeeds.
func (r *run) forAll(these []key, do func(context.Context, *consumer, key) error) step {
	return func(ctx context.Context) error {
		all, ctx := errgroup.WithContext(ctx)
		for _, c := range r.consumers {
			for _, k := range these {
				all.Go(func() error {
					if err := until(ctx, convergeWithin, func(ctx context.Context) error { return do(ctx, c, k) }); err != nil {
						return fmt.Errorf("%s of %s: %w", k, c.user, err)
					}
					return nil
				})
			}
		}
		return all.Wait()
	}
}

// send sends one request for an instance, with a text that none had before.
func (r *run) send(ctx context.Context, c *consumer, what verb, k key) answer {
	return c.do(ctx, 0, writing{verb: what, key: k, value: fmt.Sprint(clock()), version: firstVersion}, nil, r.tally)
}

// applies creates instances, or changes them.
func (r *run) applies(these ...key) step {
	return r.forAll(these, func(ctx context.Context, c *consumer, k key) error {
		if err := c.accept(ctx, ""); err != nil {
			return err
		}
		if a := r.send(ctx, c, applyText, k); a.err != nil || k != older {
			return a.err
		}
		return r.send(ctx, c, protect, k).err
	})
}

// exposes ends the protection of instances, if they exist.
func (r *run) exposes(these ...key) step {
	return r.forAll(these, func(ctx context.Context, c *consumer, k key) error {
		if a := r.send(ctx, c, expose, k); !a.names(metav1.StatusReasonNotFound, resource, k.name) {
			return a.err
		}
		return nil
	})
}

// deletes deletes instances, and waits until they are gone.
func (r *run) deletes(these ...key) step {
	return r.forAll(these, func(ctx context.Context, c *consumer, k key) error {
		if r.send(ctx, c, expose, k).names(metav1.StatusReasonNotFound, resource, k.name) {
			return nil
		}
		return errors.Join(errors.New("it is still there"), r.send(ctx, c, remove, k).err)
	})
}

// writeData writes something into each child that krop could not make again. It has to stay there.
func (r *run) writeData(ctx context.Context) error {
	for _, p := range r.planes() {
		children, err := p.children(ctx)
		if err != nil {
			return err
		}
		for _, each := range children {
			write := func(ctx context.Context) error {
				return p.send(ctx, http.MethodPatch, each.path(), mergePatch, annotated(theirsAnnotation, each.uid)).err
			}
			if err := until(ctx, patience, write); err != nil {
				return err
			}
			for _, c := range r.consumers {
				c.standing.meddled(each.uid, each.uid)
			}
		}
	}
	return nil
}

// awaitsOrphans waits until krop has recorded some data as orphaned. So it has had its chance to delete it.
func (r *run) awaitsOrphans(these scope) step {
	return patiently(func(ctx context.Context) error {
		orphans, err := r.orphans(ctx)
		if err != nil {
			return err
		}
		for _, each := range r.ledger.find(these) {
			if !slices.ContainsFunc(orphans, func(o orphan) bool { return o.keeps(each) }) {
				return fmt.Errorf("krop orphans lacks %s", each)
			}
		}
		r.say("krop keeps %d orphans", len(orphans))
		return nil
	})
}
