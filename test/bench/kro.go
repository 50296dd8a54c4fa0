package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// contender is krop or kro, with what was measured of it.
type contender struct {
	*bench
	*subject
	server func() (process.Usage, error)
	// blueprints has that of the subject.
	blueprints dynamic.ResourceInterface
	// startAgain stops the server, and returns the time from its start until it has reconciled so many instances.
	startAgain func(ctx context.Context, instances int) (time.Duration, error)
	// resting instances stay from one measure to the next.
	resting stock

	untilReady, bursts, deletes sample
	flips, rollouts, reconciled sample
	anonymous                   []float64 // after each burst
}

// withKro does something with krop and kro's controller on one kcp. Both have the same blueprint.
func withKro(ctx context.Context, much size, do func(*bench)) error {
	program, err := kroProgram()
	if err != nil {
		return err
	}
	_, err = onBed(ctx, much, testbed.Options{WithoutHost: true}, func(b *bench) ([]result, error) {
		if err := b.offer(ctx, testbed.Provider, layersBlueprint, layers, testbed.Consumer); err != nil {
			return nil, err
		}
		if err := b.bindWithoutRereads(ctx, layers, layersOf(b.consumer)); err != nil {
			return nil, err
		}
		controller, err := b.startKro(ctx, program)
		if err != nil {
			return nil, err
		}
		defer func() { controller.Kill() }() // the process changes with each start
		client, err := b.client(kroUser)
		if err != nil {
			return nil, err
		}
		b.krop = b.newContender("krop", layersOf(b.consumer), b.bed.Krop.Usage)
		b.krop.blueprints, b.krop.startAgain = b.provider.Resource(blueprint), b.startAndReconcile
		b.kro = b.newContender("kro", layersOf(client), func() (process.Usage, error) { return controller.Usage() })
		b.kro.blueprints, b.kro.startAgain = client.Resource(kroBlueprints), controller.startAndReconcile
		watching, stop := context.WithCancel(ctx)
		err = errors.Join(b.krop.warmUp(watching), b.kro.warmUp(watching))
		if stop(); err == nil {
			do(b)
		}
		return nil, err
	})
	return err
}

// kroReady compares single creates.
func (b *bench) kroReady(ctx context.Context, much size) ([]result, error) {
	if err := b.contend(ctx, much, (*contender).oneByOne); err != nil {
		return nil, err
	}
	report("Beside kro's controller, with five children in two levels", &b.krop.untilReady, &b.kro.untilReady)
	return []result{b.krop.untilReady.against(&b.kro.untilReady, "kro-ready", noAim, p50)}, nil
}

// kroBurst compares many creates at once, the memory after them, and as many deletes.
func (b *bench) kroBurst(ctx context.Context, much size) ([]result, error) {
	if err := b.contend(ctx, much, (*contender).burst); err != nil {
		return nil, err
	}
	report("Bursts beside kro's controller (p50 and p99 are of the requests alone)", &b.krop.bursts, &b.kro.bursts, &b.krop.deletes, &b.kro.deletes)
	return []result{
		b.krop.bursts.eachAgainst(&b.kro.bursts, "kro-burst", noAim, elapsed),
		b.krop.deletes.eachAgainst(&b.kro.deletes, "kro-deletes", 0.6, elapsed),
		memoryAgainst("kro-memory", noAim, b.krop.anonymous, b.kro.anonymous),
	}, nil
}

func (b *bench) newContender(name string, s *subject, server func() (process.Usage, error)) *contender {
	c := &contender{bench: b, subject: s, server: server}
	c.untilReady.what = name + ": create until Ready"
	c.bursts.what, c.deletes.what = name+": burst", name+": deletes"
	c.flips.what, c.rollouts.what = name+": flip", name+": rollout"
	c.resting.add = func(ctx context.Context, i int) error { return c.createReady(ctx, stockName(i)) }
	return c
}

// contend has krop and kro take turns at a step, while their objects are watched.
func (b *bench) contend(ctx context.Context, much size, step func(*contender, context.Context, size, int) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := errors.Join(b.krop.watch(ctx), b.kro.watch(ctx), b.calm(ctx)); err != nil {
		return err
	}
	return takeTurns(ctx, much, b.krop, b.kro, step)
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

// oneByOne creates this round's share of instances one after another, and leaves none.
func (c *contender) oneByOne(ctx context.Context, much size, round int) error {
	count := max(1, much.compared/much.rounds)
	name := func(i int) string { return fmt.Sprintf("one-%d-%d", round, i) }
	err := c.measure(&c.untilReady, func() ([]time.Duration, error) {
		return together(0, count, 1, func(i int) error { return c.createReady(ctx, name(i)) })
	})
	if err = errors.Join(err, c.calm(ctx)); err != nil {
		return err
	}
	_, err = together(0, count, much.clients, func(i int) error { return c.deleteWhole(ctx, name(i)) })
	return err
}

// burst creates instances until all are ready, and deletes them until all is gone.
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
	if err := all(&c.bursts, c.create, c.awaitReady); err != nil {
		return err
	}
	used, err := c.server()
	c.anonymous = append(c.anonymous, float64(used.Anonymous))
	if err := errors.Join(err, c.calm(ctx)); err != nil {
		return err
	}
	return all(&c.deletes, c.delete, c.awaitGone)
}
