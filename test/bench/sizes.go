package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// linearAim leaves room for chance: with 1, what is exactly linear would miss it in half of all runs.
const linearAim = 1.2

// compareSizes takes all probes at the small size, grows the test bed, and takes them again. Requests take turns with a second test bed
// of the small size. What fails is no reason to miss the rest.
func compareSizes(ctx context.Context, much size, at sizes, options testbed.Options, prepare func(*bench) (*scale, error)) ([]result, error) {
	much.port = 0
	onSmallBed := func(do func(*scale) ([]result, error)) ([]result, error) {
		return onBed(ctx, much, options, func(b *bench) ([]result, error) {
			s, err := prepare(b)
			if err == nil {
				err = s.growTo(ctx, at.small)
			}
			if err != nil {
				return nil, err
			}
			return do(s)
		})
	}
	return onSmallBed(func(s *scale) ([]result, error) {
		before, errBefore := s.takeProbes(ctx)
		if err := s.growTo(ctx, at.large); err != nil {
			return nil, errors.Join(errBefore, err)
		}
		results, err := onSmallBed(func(small *scale) ([]result, error) { return compareRequests(ctx, at, small, s) })
		after, errAfter := s.takeProbes(ctx)
		for _, p := range s.probes() {
			if before[p.name] != nil && after[p.name] != nil {
				results = append(results, p.result(s.name, at, before[p.name], after[p.name]))
			}
		}
		return results, errors.Join(errBefore, err, errAfter)
	})
}

func (s *scale) growTo(ctx context.Context, count int) (err error) {
	began := time.Now()
	if s.stocked, err = s.grow(ctx, count); err != nil {
		return err
	}
	grown := time.Now()
	behind, err := s.awaitPasses(ctx, 0)
	fmt.Printf("\n%s: %d, after %s, and %s for %d passes that were left\n", s.name, count,
		grown.Sub(began).Round(time.Second), time.Since(grown).Round(time.Second), behind)
	return err
}

// takeProbes returns the values of each probe that hasn't failed, by its name.
func (s *scale) takeProbes(ctx context.Context) (readings map[string][]float64, failed error) {
	readings = map[string][]float64{}
	for _, p := range s.probes() {
		values, err := p.take(ctx)
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", p.name, err))
			fmt.Printf("  %s: %v\n", p.name, err)
			continue
		}
		readings[p.name] = values
		fmt.Printf("  %s: %s\n", p.name, p.show(median(values)))
	}
	return readings, failed
}

func (p probe) result(scale string, at sizes, small, large []float64) result {
	var ratios []float64
	for _, value := range large {
		ratios = append(ratios, value/median(small))
	}
	return at.linear(at.label(newResult(scale+"-"+p.name, 1, p.show(median(large)), p.show(median(small)), ratios...)))
}

// label adds the sizes to a result that compares the large one with the small one.
func (s *sizes) label(r result) result {
	r.Krop, r.Beside = fmt.Sprintf("%s at %d", r.Krop, s.large), fmt.Sprintf("%s at %d", r.Beside, s.small)
	return r
}

// linear divides the ratios of such a result by that of the sizes.
func (s *sizes) linear(r result) result {
	factor := float64(s.large) / float64(s.small)
	var ratios []float64
	for _, ratio := range r.Turns {
		ratios = append(ratios, ratio/factor)
	}
	return newResult(r.Name, linearAim, r.Krop, fmt.Sprintf("%.4g times %s", factor, r.Beside), ratios...)
}
