package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// contender is krop or kro, with what was measured of it.
type contender struct {
	*bench
	*subject
	server func() (process.Usage, error)

	untilChildren, untilReady, events, bursts, afterBursts, deletes sample
	anonymous                                                       []float64 // after each burst
}

// besideKro compares krop with kro's controller, on one kcp. Both get the same blueprint and the same requests, by turns.
func besideKro(ctx context.Context, much size) ([]result, error) {
	program, err := kroProgram()
	if err != nil {
		return nil, err
	}
	return onBed(ctx, much, testbed.Options{WithoutHost: true}, func(b *bench) ([]result, error) {
		if err := b.offer(ctx, testbed.Provider, layersBlueprint, layers, testbed.Consumer); err != nil {
			return nil, err
		}
		isReread, err := b.isReread(ctx, layersOf(b.consumer))
		if err != nil {
			return nil, err
		}
		fmt.Println("kcp's garbage collector reads krop's children again:", isReread)
		controller, err := b.startKro(ctx, program)
		if err != nil {
			return nil, err
		}
		defer controller.Kill()
		client, err := b.client(kroUser)
		if err != nil {
			return nil, err
		}
		krop := b.newContender("krop", layersOf(b.consumer), b.bed.Krop.Usage)
		kro := b.newContender("kro", layersOf(client), controller.Usage)
		if err := contend(ctx, much, krop, kro); err != nil {
			return nil, err
		}
		report("Beside kro's controller, with five children in two levels (p50 and p99 of bursts and deletes are of the requests alone)",
			&krop.untilReady, &kro.untilReady, &krop.events, &kro.events, &krop.bursts, &kro.bursts, &krop.deletes, &kro.deletes)
		return []result{
			krop.untilChildren.against(&kro.untilChildren, "kro-children", 0.5, p50),
			krop.untilReady.against(&kro.untilReady, "kro-ready", 0.2, p50),
			krop.events.against(&kro.events, "kro-event", 0.4, p50),
			krop.bursts.eachAgainst(&kro.bursts, "kro-burst", 0.25, elapsed),
			krop.afterBursts.against(&kro.afterBursts, "kro-kcp-cpu", 0.25, kcpCPU),
			krop.deletes.eachAgainst(&kro.deletes, "kro-deletes", 0.4, elapsed),
			memoryAgainst("kro-memory", 3, krop.anonymous, kro.anonymous),
		}, nil
	})
}

func (b *bench) newContender(name string, s *subject, server func() (process.Usage, error)) *contender {
	c := &contender{bench: b, subject: s, server: server}
	c.untilReady.what, c.events.what = name+": create until Ready", name+": child change to status"
	c.bursts.what, c.deletes.what = name+": burst", name+": deletes"
	return c
}

// contend gives each its turn at each step. Who goes first changes from round to round.
func contend(ctx context.Context, much size, first, second *contender) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := errors.Join(first.warmUp(ctx), second.warmUp(ctx)); err != nil {
		return err
	}
	for round := range much.rounds {
		for _, step := range []func(*contender, context.Context, size, int) error{(*contender).oneByOne, (*contender).burst} {
			for _, c := range []*contender{first, second} {
				if err := errors.Join(c.calm(ctx), step(c, ctx, much, round)); err != nil {
					return err
				}
			}
		}
		first, second = second, first
	}
	return nil
}

func (c *contender) warmUp(ctx context.Context) error {
	if err := c.watch(ctx); err != nil {
		return err
	}
	_, err := together(0, warmUps, 1, func(i int) error {
		name := fmt.Sprint("warm-", i)
		if err := onceServed(func() error { return c.create(ctx, name) }); err != nil {
			return err
		}
		if err := c.awaitReady(name); err != nil {
			return err
		}
		return errors.Join(c.change(ctx, name, "warm"), c.deleteWhole(ctx, name))
	})
	return err
}

// oneByOne creates this round's share of instances one after another, changes a child of each, and leaves none.
func (c *contender) oneByOne(ctx context.Context, much size, round int) error {
	count := max(1, much.compared/much.rounds)
	name := func(i int) string { return fmt.Sprintf("one-%d-%d", round, i) }
	var untilChildren turn
	err := c.measure(&c.untilReady, func() ([]time.Duration, error) {
		return together(0, count, 1, func(i int) error {
			took, err := c.createReady(ctx, name(i))
			untilChildren.durations = append(untilChildren.durations, took)
			return err
		})
	})
	if err = errors.Join(err, c.calm(ctx)); err != nil {
		return err
	}
	c.untilChildren.turns = append(c.untilChildren.turns, untilChildren)
	err = c.measure(&c.events, func() ([]time.Duration, error) {
		return together(0, count, 1, func(i int) error { return c.change(ctx, name(i), "changed") })
	})
	if err != nil {
		return err
	}
	_, err = together(0, count, much.clients, func(i int) error { return c.deleteWhole(ctx, name(i)) })
	return err
}

// burst creates instances until all are ready, and deletes them until all is gone. kcp's time is counted until it is calm again.
func (c *contender) burst(ctx context.Context, much size, round int) error {
	all := func(s *sample, request func(context.Context, string) error, await func(string) error) error {
		name := func(i int) string { return fmt.Sprintf("burst-%d-%d", round, i) }
		return c.measure(s, func() ([]time.Duration, error) {
			durations, err := together(0, much.compared, much.clients, func(i int) error { return request(ctx, name(i)) })
			for i := 0; i < much.compared && err == nil; i++ {
				err = await(name(i))
			}
			return durations, err
		})
	}
	err := c.measure(&c.afterBursts, func() ([]time.Duration, error) {
		if err := all(&c.bursts, c.create, c.awaitReady); err != nil {
			return nil, err
		}
		used, err := c.server()
		c.anonymous = append(c.anonymous, float64(used.Anonymous))
		return c.bursts.turns[round].durations, errors.Join(err, c.calm(ctx))
	})
	if err != nil {
		return err
	}
	return all(&c.deletes, c.delete, c.awaitGone)
}
