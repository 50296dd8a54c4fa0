package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/test/testbed"
)

//go:embed wides.yaml
var widesBlueprint string

var wides = bares.GroupVersion().WithResource("wides")

// steadyAim is how much longer one request may take among many more instances or blueprints.
const steadyAim = 1.2

// sizes are two at which the same is measured. They are a flag.
type sizes struct{ small, large int }

// String implements flag.Value.
func (s *sizes) String() string { return fmt.Sprintf("%d,%d", s.small, s.large) }

// Set implements flag.Value.
func (s *sizes) Set(text string) error {
	if _, err := fmt.Sscanf(text, "%d,%d", &s.small, &s.large); err != nil || s.small < 1 || s.large <= s.small {
		return errors.New("expected a positive number and a larger one, such as 100,1000")
	}
	return nil
}

// scale is a test bed on which one thing grows.
type scale struct {
	*bench
	*subject // whose instances are created, changed and deleted
	much     size
	name     string
	// edited is the subject's blueprint, and resources how many that has.
	edited    string
	resources int
	// grow brings the thing to a size, and says how many instances there are then. One is the subject's, and named stockName(0).
	grow func(ctx context.Context, to int) (instances int, err error)
	// requests is how often each one is measured. If they are linear, they may take longer with the size.
	requests       int
	linearRequests bool
	// stocked is what grow has said last.
	stocked int
	// deletable are instances, the oldest first. krop may know less of these than of one that it has just created.
	deletable []string
}

func stockName(i int) string { return fmt.Sprint("stock", i) }

// amongLayers measures requests for instances with five children.
func (b *bench) amongLayers(ctx context.Context, much size, name string) (*scale, error) {
	s := &scale{bench: b, subject: layersOf(b.consumer), much: much, name: name, edited: layers.Resource, resources: children, requests: much.operations}
	if err := b.offer(ctx, testbed.Provider, layersBlueprint, layers, testbed.Consumer); err != nil {
		return nil, err
	}
	return s, onceServed(func() error { return s.create(ctx, stockName(0)) })
}

// scaleInstances grows the instances of one kind in one workspace.
func scaleInstances(ctx context.Context, much size) ([]result, error) {
	return onBed(ctx, much, testbed.Options{WithoutHost: true}, func(b *bench) ([]result, error) {
		s, err := b.amongLayers(ctx, much, "scale-instances")
		if err != nil {
			return nil, err
		}
		all := stock{count: 1, add: func(ctx context.Context, i int) error { return s.create(ctx, stockName(i)) }}
		s.grow = func(ctx context.Context, to int) (int, error) {
			for i := all.count; i < to; i++ {
				s.deletable = append(s.deletable, stockName(i))
			}
			return to, all.ensure(ctx, to)
		}
		return s.compare(ctx, much.stock)
	})
}

// scaleBlueprints grows other providers' blueprints, each bound and with an instance.
func scaleBlueprints(ctx context.Context, much size) ([]result, error) {
	return onBed(ctx, much, testbed.Options{}, func(b *bench) ([]result, error) {
		s, err := b.amongLayers(ctx, much, "scale-blueprints")
		if err != nil {
			return nil, err
		}
		if _, err := b.bed.Kubectl(testbed.Host).Apply(ctx, hostRights); err != nil {
			return nil, err
		}
		s.grow = func(ctx context.Context, to int) (int, error) { return to + 1, b.published.ensure(ctx, to) }
		return s.compare(ctx, much.bound)
	})
}

// scaleChildren grows the children of one instance.
func scaleChildren(ctx context.Context, much size) ([]result, error) {
	return onBed(ctx, much, testbed.Options{WithoutHost: true}, func(b *bench) ([]result, error) {
		if err := b.offer(ctx, testbed.Provider, widesBlueprint, wides, testbed.Consumer); err != nil {
			return nil, err
		}
		one := &subject{instances: b.consumer.Resource(wides).Namespace(namespace), configMaps: b.consumer.Resource(configMaps).Namespace(namespace)}
		one.build = func(name string) *unstructured.Unstructured {
			return object(wides.GroupVersion().String(), "Wide", name, "spec", map[string]any{"count": int64(one.children)})
		}
		s := &scale{bench: b, subject: one, much: much, name: "scale-children", edited: wides.Resource, resources: 1, requests: much.rounds, linearRequests: true}
		s.grow = func(ctx context.Context, to int) (int, error) {
			one.children = to
			return 1, onceServed(func() error { return applyAndWait(ctx, one.instances, one.build(stockName(0))) })
		}
		return s.compare(ctx, much.wide)
	})
}

// compare takes all probes at the small size, then at the large one. They can't take turns, since growing takes so long: the row of a
// plain ConfigMap shows what kcp and the machine have changed meanwhile. A probe that fails is no reason to miss the others.
func (s *scale) compare(ctx context.Context, at sizes) (results []result, failed error) {
	probes := s.probes()
	readings := make([][][]float64, len(probes))
	for _, count := range []int{at.small, at.large} {
		began := time.Now()
		var err error
		if s.stocked, err = s.grow(ctx, count); err != nil {
			return nil, errors.Join(failed, err)
		}
		grown := time.Now()
		behind, err := s.awaitPasses(ctx, 0) // the resync has yielded to the creates
		if err != nil {
			return nil, errors.Join(failed, err)
		}
		fmt.Printf("\n%s: %d, after %s, and %s for %d passes that were left\n", s.name, count,
			grown.Sub(began).Round(time.Second), time.Since(grown).Round(time.Second), behind)
		for i, p := range probes {
			values, err := p.take(ctx, count)
			if err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s at %d: %w", p.name, count, err))
				fmt.Printf("  %s: %v\n", p.name, err)
				continue
			}
			readings[i] = append(readings[i], values)
			fmt.Printf("  %s: %s\n", p.name, p.show(median(values)))
		}
	}
	for i, p := range probes {
		if len(readings[i]) == 2 {
			results = append(results, p.result(s.name, at, readings[i][0], readings[i][1]))
		}
	}
	return results, failed
}

// probe is one thing that is measured at both sizes.
type probe struct {
	name string
	// linear ones may grow with the size: their ratio is divided by that of the sizes.
	linear bool
	// take returns a value for each turn.
	take func(ctx context.Context, size int) ([]float64, error)
	show func(float64) string
}

func (p probe) result(scale string, at sizes, small, large []float64) result {
	aim, allowed := steadyAim, 1.0
	if p.linear {
		aim, allowed = 1, float64(at.large)/float64(at.small)
	}
	var ratios []float64
	for _, value := range large {
		ratios = append(ratios, value/median(small)/allowed)
	}
	beside := fmt.Sprintf("%s at %d", p.show(median(small)), at.small)
	if p.linear {
		beside = fmt.Sprintf("%.4g times %s", allowed, beside)
	}
	return newResult(scale+"-"+p.name, aim, fmt.Sprintf("%s at %d", p.show(median(large)), at.large), beside, ratios...)
}
