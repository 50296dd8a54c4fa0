package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// disturbedFor is how long faults come in a round.
	disturbedFor = 25 * time.Second
	// writingsPerRound and movesPerRound fill that time.
	writingsPerRound = 100
	movesPerRound    = 6
	// shorter is by how much a short round is.
	shorter = 2
	// convergeWithin is for everything to be as it must once the last fault is over.
	convergeWithin = 2 * time.Minute
)

// round plays one round: tenants and faults at the same time, then quiet, then the checks.
func (r *run) round(ctx context.Context, seed uint64) error {
	if r.skips("rounds") {
		return ctx.Err()
	}
	r.say("round with seed %d", seed)
	if err := r.startRound(ctx); err != nil {
		return err
	}
	seen := &witness{seen: map[identity][]string{}, consumers: r.consumers, ledger: r.ledger}
	watching, stop := context.WithCancel(ctx)
	var looking sync.WaitGroup
	followers, err := r.follow(watching, &looking)
	if err != nil {
		stop()
		return err
	}
	looking.Go(func() { seen.watch(watching, r.planes()) })
	r.mix(ctx, seed)
	r.say("the last fault and operation are over")
	for _, f := range followers {
		f.relist.Store(f.moved) // a watch need not tell of instances that went with their binding or workspace
	}
	r.report(r.converge(ctx))
	r.report(r.checkFollowers(ctx, followers))
	stop()
	looking.Wait()
	r.report(r.check(ctx, seen))
	r.say("round with seed %d is over: %s so far", seed, r.tally)
	return ctx.Err()
}

// startRound records how things are before anybody writes.
func (r *run) startRound(ctx context.Context) error {
	for _, p := range r.providers {
		current, err := p.current(ctx)
		if err != nil {
			return err
		}
		p.startRound(current)
		r.ledger.ask(ofEdits(p))
	}
	for _, c := range r.consumers {
		instances, err := c.instances(ctx)
		if err != nil {
			return fmt.Errorf("instances of %s: %w", c.user, err)
		}
		c.moved, c.emptied = false, false
		c.standing.clear()
		c.history.startRound(instances)
	}
	return nil
}

// mix has everybody do his part of the round. Each part follows from the seed and its number alone.
func (r *run) mix(ctx context.Context, seed uint64) {
	var parts sync.WaitGroup
	length := 1
	if r.short {
		length = shorter
	}
	number := uint64(0)
	random := func() *rand.Rand { number++; return rand.New(rand.NewPCG(seed, number)) }
	for _, v := range r.victims() {
		all := v.disturbances(random(), disturbedFor/time.Duration(length))
		parts.Go(func() { r.suffer(ctx, all) })
	}
	for _, p := range r.providers {
		all := r.providerMoves(random(), movesPerRound/length, firstDesign().numbered(seed))
		parts.Go(func() { r.report(r.moveProvider(ctx, p, all)) })
	}
	for _, c := range r.consumers {
		all := r.consumerMoves(random(), movesPerRound/length)
		parts.Go(func() { r.report(r.moveConsumer(ctx, c, all)) })
		for writer := range writersPerConsumer {
			all := writings(random(), fmt.Sprintf("%d-%d", seed, number), writingsPerRound/length)
			parts.Go(func() { c.write(ctx, writer+1, all, r.tally) })
		}
	}
	parts.Wait()
}

func (r *run) report(err error) {
	if err != nil {
		r.found("%v", err)
	}
}
