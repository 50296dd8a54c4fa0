package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/test/testbed"
)

// catchUpTime is for the timers that have expired while servers were paused.
const catchUpTime = 300 * time.Millisecond

// compareRequests measures requests on two test beds, by turns. It leaves as many instances as it has found.
func compareRequests(ctx context.Context, at sizes, small, large *scale) (results []result, _ error) {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if err := errors.Join(small.watch(ctx), large.watch(ctx), small.calm(ctx), large.calm(ctx)); err != nil {
		return nil, err
	}
	for _, request := range []struct {
		name   string
		times  int
		linear bool
		do     func(s *scale, ctx context.Context, instance string) error
	}{
		{"create", large.requests, large.linearRequests, (*scale).createOne},
		{"event", large.requests, large.linearRequests, (*scale).changeOne},
		{"delete", large.requests, large.linearRequests, (*scale).deleteOldest},
		{"configmap", large.much.operations, false, (*scale).writePlain},
	} {
		samples := map[*scale]*sample{small: {what: fmt.Sprint("at ", at.small)}, large: {what: fmt.Sprint("at ", at.large)}}
		count := min(turns, request.times)
		for turn := range count {
			for _, side := range []struct{ running, paused *scale }{{small, large}, {large, small}} {
				err := side.running.measureAlone(side.paused.bed, samples[side.running], func() ([]time.Duration, error) {
					return together(request.times*turn/count, request.times*(turn+1)/count, 1, func(i int) error {
						return request.do(side.running, ctx, fmt.Sprint("probe", i))
					})
				})
				if err != nil {
					return results, fmt.Errorf("%s %w", request.name, err)
				}
			}
		}
		name := large.name + "-" + request.name
		report(name, samples[large], samples[small])
		r := at.label(samples[large].against(samples[small], name, steadyAim, p50))
		if request.linear {
			r = at.linear(r)
		}
		results = append(results, r)
	}
	return results, nil
}

// measureAlone is measure while another test bed is paused. Otherwise a large one's background work would slow down both sides.
func (b *bench) measureAlone(other *testbed.Bed, s *sample, run func() ([]time.Duration, error)) error {
	for _, server := range []*testbed.Server{other.Krop, other.KCP, other.Host} {
		if server != nil {
			server.Pause()
			defer server.Resume()
		}
	}
	time.Sleep(catchUpTime)
	return b.measure(s, run)
}

func (s *scale) createOne(ctx context.Context, name string) error {
	s.deletable = append(s.deletable, name)
	return s.createReady(ctx, name)
}

func (s *scale) changeOne(ctx context.Context, name string) error {
	return s.change(ctx, name, "changed")
}

func (s *scale) deleteOldest(ctx context.Context, _ string) error {
	oldest := s.deletable[0]
	s.deletable = s.deletable[1:]
	return s.deleteWhole(ctx, oldest)
}

// writePlain is a write that krop has no part in.
func (s *scale) writePlain(ctx context.Context, _ string) error {
	return errors.Join(create(ctx, s.consumer, configMaps, configMap("plain")), s.configMaps.Delete(ctx, "plain", metav1.DeleteOptions{}))
}
