package main

import (
	"context"
	"errors"
	"time"
)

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
