package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// withNeighbour does something on a test bed with two consumers. Each has an API of its own, with five children.
func withNeighbour(ctx context.Context, much size, do func(*bench)) error {
	_, err := onBed(ctx, much, testbed.Options{WithoutHost: true}, func(b *bench) ([]result, error) {
		err := errors.Join(
			b.offer(ctx, testbed.Provider, blueprintOf(fives), fives, testbed.Consumer),
			b.offer(ctx, testbed.Provider, piecesBlueprint(), pieces, testbed.Consumer2))
		if err != nil {
			return nil, err
		}
		err = errors.Join(
			onceServed(func() error { return create(ctx, b.consumer, fives, instance("Five", neighbourName)) }),
			onceServed(func() error { return b.pieces.ensure(ctx, 1) }))
		if err == nil {
			do(b)
		}
		return nil, err
	})
	return err
}

// load is what others do until ctx ends.
type load func(ctx context.Context) error

// duringRollouts measures a neighbour while one rollout follows the other.
func (b *bench) duringRollouts(ctx context.Context, much size) ([]result, error) {
	if err := b.pieces.ensure(ctx, much.compared); err != nil {
		return nil, err
	}
	finished := 0
	results, err := b.underLoad(ctx, much, "load-rollout", func(turn context.Context) error {
		ctx, stop := context.WithTimeout(ctx, much.loadTurn()+patience) // the last one must not reach into a quiet turn
		defer stop()
		for turn.Err() == nil {
			if err := b.editPieces(ctx); err != nil {
				return err
			}
			if turn.Err() == nil {
				finished++
			}
		}
		return nil
	})
	fmt.Printf("meanwhile %d rollouts to %d instances were finished\n", finished, b.pieces.count)
	return results, err
}

// duringFlood measures a neighbour while another consumer's clients dry-run creates. They pause only as Retry-After tells them to.
func (b *bench) duringFlood(ctx context.Context, much size) ([]result, error) {
	others := &hostile{codes: map[int32]int{}}
	results, err := b.underLoad(ctx, much, "load-flood", func(ctx context.Context) error {
		var clients sync.WaitGroup
		for i := range much.flood {
			clients.Go(func() {
				for ctx.Err() == nil {
					others.attempt(ctx, b.other.Resource(pieces).Namespace(namespace), instance("Piece", fmt.Sprint("flood-", i)))
				}
			})
		}
		clients.Wait()
		return nil
	})
	fmt.Printf("meanwhile %d requests of the flood were answered: %s\n", others.asked.Load(), others.answers())
	if others.codes[http.StatusCreated] == 0 {
		err = errors.Join(err, errors.New("no request of the flood has succeeded"))
	}
	return results, err
}

// loadTurn is the time in which a neighbour sends a round's share of its creates and gets.
func (s size) loadTurn() time.Duration {
	return time.Duration(s.requests) * time.Second / time.Duration(2*s.rate*s.rounds)
}

// underLoad has a result for creates and one for gets, so that neither hides among the other. Quiet turns vary less, and are half as long.
func (b *bench) underLoad(ctx context.Context, much size, name string, others load) ([]result, error) {
	busy, quiet := newExperience(name), newExperience("alone")
	for range much.rounds {
		if err := errors.Join(b.calm(ctx), b.beside(ctx, much.rate, quiet, waiting(much.loadTurn()/2))); err != nil {
			return nil, err
		}
		var failure error
		stop := inBackground(ctx, func(ctx context.Context) { failure = others(ctx) })
		err := b.beside(ctx, much.rate, busy, waiting(much.loadTurn()))
		stop()
		if err = errors.Join(err, failure); err != nil {
			return nil, err
		}
	}
	report(fmt.Sprintf("A neighbour's %d creates and %d gets under load (CPU is counted with the creates)", len(busy.creates.whole().durations), len(busy.gets.whole().durations)),
		&busy.creates, &quiet.creates, &busy.gets, &quiet.gets)
	return []result{
		busy.creates.wholeAgainst(&quiet.creates, name+"-creates", noAim, p95),
		busy.gets.wholeAgainst(&quiet.gets, name+"-gets", noAim, p95),
	}, errors.Join(busy.failure(), quiet.failure())
}
