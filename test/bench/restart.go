package main

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// restartLimit is what krop may take until it is ready again.
const restartLimit = 10 * time.Second

// restarts measures how long krop takes until it is ready, with many blueprints and instances.
func (b *bench) restarts(ctx context.Context, much size) ([]result, error) {
	if err := b.published.ensure(ctx, much.published); err != nil {
		return nil, err
	}
	if err := b.pieces.ensure(ctx, much.idle); err != nil {
		return nil, err
	}
	s, err := b.starts(ctx, much.restarts)
	if err != nil {
		return nil, err
	}
	fmt.Printf("\nkrop was ready after %s and %s of CPU, with %d more blueprints and %d more instances\n",
		s.showMedian(elapsed), s.showMedian(kropCPU), b.published.count, b.pieces.count)
	r := s.within(restartLimit, "restarts", elapsed)
	r.Krop = s.showMedian(elapsed)
	return []result{r}, nil
}

// starts has a turn for each start of krop, until it is ready.
func (b *bench) starts(ctx context.Context, times int) (*sample, error) {
	s := &sample{what: "start"}
	for range times {
		if err := errors.Join(b.calm(ctx), b.bed.Krop.Stop()); err != nil {
			return nil, err
		}
		began := time.Now()
		if err := b.bed.Krop.Start(ctx); err != nil {
			return nil, err
		}
		used, err := b.bed.Krop.Usage()
		if err != nil {
			return nil, err
		}
		s.turns = append(s.turns, turn{elapsed: time.Since(began), krop: used.CPU})
	}
	return s, nil
}
