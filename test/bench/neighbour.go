package main

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
)

const (
	// pace is how often clients ask for what they wait for.
	pace = 100 * time.Millisecond
	// neighbourName is the instance that the neighbour reads.
	neighbourName = "neighbour"
)

// neighbourTurn is the time in which a neighbour sends a round's share of the operations.
func (s size) neighbourTurn() time.Duration {
	return time.Duration(s.operations) * time.Second / time.Duration(s.rate*s.rounds)
}

// experience is what a neighbour's requests have taken.
type experience struct {
	creates, gets sample

	mutex    sync.Mutex
	failures []error
}

func newExperience(when string) *experience {
	return &experience{creates: sample{what: "create, " + when}, gets: sample{what: "get, " + when}}
}

// noting keeps a request's error for later, so that one failure does not cost the times of all others.
func (e *experience) noting(request func() error) func() error {
	return func() error {
		if err := request(); err != nil {
			e.mutex.Lock()
			defer e.mutex.Unlock()
			e.failures = append(e.failures, err)
		}
		return nil
	}
}

func (e *experience) failure() error {
	if len(e.failures) == 0 {
		return nil
	}
	return fmt.Errorf("%d requests of the neighbour have failed, the first with: %w", len(e.failures), e.failures[0])
}

// disturb measures a neighbour alone and beside what others do, by turns.
func (b *bench) disturb(ctx context.Context, much size, what string, others func(context.Context) error) (busy, quiet *experience, err error) {
	err = onceServed(func() error { return create(ctx, b.consumer, fives, instance("Five", neighbourName)) })
	if err != nil && !apierrors.IsAlreadyExists(err) {
		return nil, nil, err
	}
	busy, quiet = newExperience("beside"), newExperience("alone")
	for range much.rounds {
		if err := errors.Join(b.calm(ctx), b.beside(ctx, much.rate, quiet, waiting(much.neighbourTurn()))); err != nil {
			return nil, nil, err
		}
		if err := b.beside(ctx, much.rate, busy, others); err != nil {
			return nil, nil, err
		}
	}
	report(fmt.Sprintf("A neighbour's %d creates with five children and %[1]d gets a second, beside %s (CPU is counted with the creates)", much.rate, what),
		&busy.creates, &quiet.creates, &busy.gets, &quiet.gets)
	return busy, quiet, errors.Join(busy.failure(), quiet.failure())
}

// waiting is what others do while a consumer is alone.
func waiting(time time.Duration) func(context.Context) error {
	return func(ctx context.Context) error { return pause(ctx, time) }
}

func pause(ctx context.Context, time time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, time)
	defer cancel()
	<-ctx.Done()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return nil
	}
	return ctx.Err()
}

// beside adds a turn in which a neighbour creates and gets instances, until what others do has ended.
func (b *bench) beside(ctx context.Context, rate int, seen *experience, others func(context.Context) error) error {
	var gets turn
	err := b.measure(&seen.creates, func() (created []time.Duration, err error) {
		all, ctx := errgroup.WithContext(ctx)
		ended := make(chan struct{})
		all.Go(func() error {
			defer close(ended)
			return others(ctx)
		})
		all.Go(func() (err error) {
			created, err = atRate(ctx, rate, ended, seen.noting(func() error {
				return create(ctx, b.consumer, fives, instance("Five", neighbourName+"-"+rand.String(10)))
			}))
			return err
		})
		all.Go(func() (err error) {
			gets.durations, err = atRate(ctx, rate, ended, seen.noting(func() error {
				_, err := b.consumer.Resource(fives).Namespace(namespace).Get(ctx, neighbourName, metav1.GetOptions{})
				return err
			}))
			return err
		})
		err = all.Wait()
		return created, err
	})
	if err != nil {
		return err
	}
	gets.elapsed = seen.creates.turns[len(seen.creates.turns)-1].elapsed
	seen.gets.turns = append(seen.gets.turns, gets)
	return nil
}

// atRate sends so many requests a second, however long the answers take, until one fails or the end has come. The time of each counts
// from when it was due. It returns when all are answered.
func atRate(ctx context.Context, rate int, end <-chan struct{}, request func() error) ([]time.Duration, error) {
	var mutex sync.Mutex
	var durations []time.Duration
	all, ctx := errgroup.WithContext(ctx)
	for next, sending := time.Now(), true; sending; {
		due := next
		all.Go(func() error {
			err := request()
			mutex.Lock()
			defer mutex.Unlock()
			durations = append(durations, time.Since(due))
			return err
		})
		next = next.Add(time.Second / time.Duration(rate))
		select {
		case <-time.After(time.Until(next)):
		case <-end:
			sending = false
		case <-ctx.Done():
			sending = false
		}
	}
	err := all.Wait()
	return durations, err
}

// answers is how often each code was the answer.
func (h *hostile) answers() string {
	var told []string
	for _, code := range slices.Sorted(maps.Keys(h.codes)) {
		told = append(told, fmt.Sprintf("%d with %d", h.codes[code], code))
	}
	return strings.Join(told, ", ")
}
