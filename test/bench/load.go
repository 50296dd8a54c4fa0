package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/test/testbed"
)

// neighbourAim is how much longer the p95 of a neighbour's requests may be if a load goes through krop instead of plain custom resources.
const neighbourAim = 1.5

// floodAim is how much longer its median create may take in a flood than alone.
const floodAim = 6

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
	plain, err := b.plainResources(ctx, much.compared*children)
	if err != nil {
		return nil, err
	}
	finished := 0
	rollouts := func(turn context.Context) error {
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
	}
	results, err := b.underLoad(ctx, much, "load-rollout", noAim, rollouts, plain.edits(much.clients))
	fmt.Printf("meanwhile %d rollouts to %d instances were finished, and %d to as many plain custom resources as these have children\n",
		finished, b.pieces.count, plain.finished)
	return results, err
}

// duringFlood measures a neighbour while another consumer's clients dry-run creates.
func (b *bench) duringFlood(ctx context.Context, much size) ([]result, error) {
	plain, err := b.plainResources(ctx, 1)
	if err != nil {
		return nil, err
	}
	atKrop, atKCP := &hostile{codes: map[int32]int{}}, &hostile{codes: map[int32]int{}}
	results, err := b.underLoad(ctx, much, "load-flood", floodAim,
		atKrop.flood(b.other.Resource(pieces).Namespace(namespace), "Piece", much.flood),
		atKCP.flood(plain.objects, plainKind, much.flood))
	fmt.Printf("meanwhile krop answered %s; for plain custom resources, kcp answered %s\n", atKrop.answers(), atKCP.answers())
	if atKrop.codes[http.StatusCreated] == 0 || atKCP.codes[http.StatusCreated] == 0 {
		err = errors.Join(err, errors.New("no request of a flood has succeeded"))
	}
	return results, err
}

// flood has clients dry-run creates. They pause only as Retry-After tells them to.
func (h *hostile) flood(objects dynamic.ResourceInterface, kind string, clients int) load {
	return func(ctx context.Context) error {
		var running sync.WaitGroup
		for i := range clients {
			running.Go(func() {
				for ctx.Err() == nil {
					h.attempt(ctx, objects, instance(kind, fmt.Sprint("flood-", i)))
				}
			})
		}
		running.Wait()
		return nil
	}
}

// loadTurn is the time in which a neighbour sends a round's share of its creates and gets.
func (s size) loadTurn() time.Duration {
	return time.Duration(s.requests) * time.Second / time.Duration(2*s.rate*s.rounds)
}

// underLoad has results for creates and for gets, so that neither hides among the other. Quiet turns vary less, and are half as long.
func (b *bench) underLoad(ctx context.Context, much size, name string, medianAim float64, throughKrop, throughPlain load) ([]result, error) {
	busy, plain, quiet := newExperience(name), newExperience(name+"-plain"), newExperience("alone")
	first := func() error { return b.besideLoad(ctx, much, busy, throughKrop) }
	second := func() error { return b.besideLoad(ctx, much, plain, throughPlain) }
	for range much.rounds {
		if err := errors.Join(b.calm(ctx), b.beside(ctx, much.rate, quiet, waiting(much.loadTurn()/2)), first(), second()); err != nil {
			return nil, err
		}
		first, second = second, first
	}
	report(fmt.Sprintf("A neighbour's %d creates and %d gets under load (CPU is counted with the creates)", len(busy.creates.whole().durations), len(busy.gets.whole().durations)),
		&busy.creates, &plain.creates, &quiet.creates, &busy.gets, &plain.gets, &quiet.gets)
	if err := plain.failure(); err != nil { // krop has no say in that load
		fmt.Println("beside plain custom resources,", err)
	}
	return []result{
		busy.creates.wholeAgainst(&plain.creates, name+"-creates-plain", neighbourAim, p95),
		busy.gets.wholeAgainst(&plain.gets, name+"-gets-plain", neighbourAim, p95),
		busy.creates.wholeAgainst(&quiet.creates, name+"-creates", noAim, p95),
		busy.gets.wholeAgainst(&quiet.gets, name+"-gets", noAim, p95),
		busy.creates.wholeAgainst(&quiet.creates, name+"-creates-median", medianAim, p50),
	}, errors.Join(busy.failure(), quiet.failure())
}

// besideLoad adds a turn. The load lasts until the neighbour's last request is answered.
func (b *bench) besideLoad(ctx context.Context, much size, seen *experience, others load) error {
	if err := b.calm(ctx); err != nil {
		return err
	}
	var failure error
	stop := inBackground(ctx, func(ctx context.Context) { failure = others(ctx) })
	err := b.beside(ctx, much.rate, seen, waiting(much.loadTurn()))
	stop()
	return errors.Join(err, failure)
}
