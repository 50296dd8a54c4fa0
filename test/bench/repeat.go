package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// operation is one that is measured many times. It gets a number that it has never got.
type operation struct {
	what string
	do   func(i int) error
	// finish waits for what the operations of a turn have begun; nil if they wait for it themselves.
	finish func(count int) error
}

const (
	// warmUps open connections and fill caches.
	warmUps = 5
	// turns of operations that are measured one by one: what else the machine is busy with, now and not a minute later, is
	// shared by all.
	turns = 10
)

// repeat measures operations many times each, one by one and by turns, after a few that don't count.
func (b *bench) repeat(times int, operations ...operation) ([]*sample, error) {
	for _, o := range operations {
		if _, err := together(0, warmUps, 1, o.do); err != nil {
			return nil, fmt.Errorf("%s: %w", o.what, err)
		}
	}
	return b.byTurns(plan{from: warmUps, to: warmUps + times, turns: turns, clients: 1}, operations...)
}

// plan says how operations are repeated.
type plan struct {
	from, to int // their numbers
	turns    int // in which they are done
	clients  int // that do them at one time
}

// byTurns measures a part of each operation's repetitions, then the next part of each.
func (b *bench) byTurns(p plan, operations ...operation) ([]*sample, error) {
	samples := make([]*sample, len(operations))
	for at, o := range operations {
		samples[at] = &sample{what: o.what}
	}
	count := p.to - p.from
	p.turns = min(p.turns, count)
	for turn := range p.turns {
		from, to := p.from+count*turn/p.turns, p.from+count*(turn+1)/p.turns
		for at, o := range operations {
			err := b.measure(samples[at], func() ([]time.Duration, error) {
				durations, err := together(from, to, p.clients, o.do)
				if err == nil && o.finish != nil {
					err = o.finish(to - from)
				}
				return durations, err
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return samples, nil
}

// together does something for each number, as so many clients, and returns how long each time took. It ends at the first error.
func together(from, to, clients int, do func(i int) error) ([]time.Duration, error) {
	var mutex sync.Mutex
	durations := make([]time.Duration, 0, max(0, to-from))
	all, ctx := errgroup.WithContext(context.Background())
	all.SetLimit(clients)
	for i := from; i < to && ctx.Err() == nil; i++ {
		all.Go(func() error {
			began := time.Now()
			if err := do(i); err != nil {
				return err
			}
			mutex.Lock()
			defer mutex.Unlock()
			durations = append(durations, time.Since(began))
			return nil
		})
	}
	err := all.Wait() // before durations is read
	return durations, err
}

// calmer is one side of a comparison.
type calmer interface{ calm(context.Context) error }

// takeTurns gives each its turn at each step. Who goes first changes from round to round.
func takeTurns[S calmer](ctx context.Context, much size, first, second S, steps ...func(S, context.Context, size, int) error) error {
	for round := range much.rounds {
		for _, step := range steps {
			for _, side := range []S{first, second} {
				if err := errors.Join(step(side, ctx, much, round), side.calm(ctx)); err != nil {
					return err
				}
			}
		}
		first, second = second, first
	}
	return nil
}
