package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// flipsPerTurn are enough for a median.
const flipsPerTurn = 20

// ensureResting gives krop and kro the same number of ready instances.
func (b *bench) ensureResting(ctx context.Context, much size) error {
	much.rounds = 1
	return b.contend(ctx, much, func(c *contender, ctx context.Context, much size, _ int) error {
		return c.resting.ensure(ctx, much.compared)
	})
}

// kroFlip compares the time from a child's change until an instance that has rested is no longer Ready.
func (b *bench) kroFlip(ctx context.Context, much size) ([]result, error) {
	if err := b.ensureResting(ctx, much); err != nil {
		return nil, err
	}
	much.rounds = min(much.rounds, much.compared)
	if err := errors.Join(pause(ctx, much.age), b.contend(ctx, much, (*contender).flip)); err != nil {
		return nil, err
	}
	return []result{b.krop.flips.against(&b.kro.flips, "kro-flip", 0.25, p50)}, nil
}

// flip takes each instance only once. It repairs each before the next, since kro polls those that are not ready.
func (c *contender) flip(ctx context.Context, much size, round int) error {
	count := min(flipsPerTurn, much.compared/much.rounds)
	isUnready := func(object *unstructured.Unstructured) bool { return isThere(object) && !isReady(object) }
	return c.measure(&c.flips, func() (took []time.Duration, _ error) {
		for i := range count {
			name, began := stockName(round*count+i), time.Now()
			if err := c.setHealth(ctx, name, "broken", isUnready); err != nil {
				return nil, err
			}
			took = append(took, time.Since(began))
			if err := errors.Join(c.setHealth(ctx, name, "good", isReady), pause(ctx, pace)); err != nil {
				return nil, err
			}
		}
		return took, nil
	})
}

// setHealth writes what the first child's readyWhen reads, and waits for the instance.
func (c *contender) setHealth(ctx context.Context, name, health string, wanted state) error {
	patch := fmt.Appendf(nil, `{"data":{"health":%q}}`, health)
	if _, err := c.configMaps.Patch(ctx, name+"-0", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return err
	}
	return c.seenInstances.await(wanted, name)
}

// kroRollout compares the time from an edit of one resource until that child of each instance has changed.
func (b *bench) kroRollout(ctx context.Context, much size) ([]result, error) {
	if err := b.ensureResting(ctx, much); err != nil {
		return nil, err
	}
	if err := b.contend(ctx, much, (*contender).rollOut); err != nil {
		return nil, err
	}
	report(fmt.Sprintf("One child of %d instances changes (times are of all)", much.compared), &b.krop.rollouts, &b.kro.rollouts)
	return []result{b.krop.rollouts.eachAgainst(&b.kro.rollouts, "kro-rollout", 0.7, elapsed)}, nil
}

func (c *contender) rollOut(ctx context.Context, much size, _ int) error {
	var changing []string
	for i := range much.compared {
		changing = append(changing, stockName(i)+"-0")
	}
	return c.measure(&c.rollouts, func() ([]time.Duration, error) {
		began := time.Now()
		value, err := markResources(ctx, c.blueprints, layers.Resource, 1)
		if err != nil {
			return nil, err
		}
		err = c.seenConfigMaps.await(func(child *unstructured.Unstructured) bool {
			if child == nil {
				return false
			}
			has, _, _ := unstructured.NestedString(child.Object, "data", "edited")
			return has == value
		}, changing...)
		return []time.Duration{time.Since(began)}, err
	})
}

// kroStart compares the time from the start of the process until it has reconciled all instances, of which none has changed.
func (b *bench) kroStart(ctx context.Context, much size) ([]result, error) {
	if err := b.ensureResting(ctx, much); err != nil {
		return nil, err
	}
	err := takeTurns(ctx, much, b.krop, b.kro, func(c *contender, ctx context.Context, much size, _ int) error {
		took, err := c.startAgain(ctx, much.compared)
		c.reconciled.turns = append(c.reconciled.turns, turn{elapsed: took})
		return err
	})
	if err != nil {
		return nil, err
	}
	return []result{b.krop.reconciled.eachAgainst(&b.kro.reconciled, "kro-start", noAim, elapsed)}, nil
}
