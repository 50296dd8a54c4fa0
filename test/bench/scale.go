package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/client-go/dynamic"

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
	// edited is the subject's blueprint. A rollout changes its first resource.
	edited string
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
	s := &scale{bench: b, subject: layersOf(b.consumer), much: much, name: name, edited: layers.Resource, requests: much.operations}
	if err := b.offer(ctx, testbed.Provider, layersBlueprint, layers, testbed.Consumer); err != nil {
		return nil, err
	}
	if err := b.bindWithoutRereads(ctx, layers, s.subject); err != nil {
		return nil, err
	}
	return s, onceServed(func() error { return s.create(ctx, stockName(0)) })
}

// scaleInstances grows the instances of one kind in one workspace.
func scaleInstances(ctx context.Context, much size) ([]result, error) {
	return compareSizes(ctx, much, much.stock, testbed.Options{WithoutHost: true}, func(b *bench) (*scale, error) {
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
		return s, nil
	})
}

// scaleBlueprints grows other providers' blueprints, each bound and with an instance.
func scaleBlueprints(ctx context.Context, much size) ([]result, error) {
	return compareSizes(ctx, much, much.bound, testbed.Options{}, func(b *bench) (*scale, error) {
		s, err := b.amongLayers(ctx, much, "scale-blueprints")
		if err != nil {
			return nil, err
		}
		if _, err := b.bed.Kubectl(testbed.Host).Apply(ctx, hostRights); err != nil {
			return nil, err
		}
		s.grow = func(ctx context.Context, to int) (int, error) { return to + 1, b.published.ensure(ctx, to) }
		return s, nil
	})
}

// scaleChildren grows the children of one instance.
func scaleChildren(ctx context.Context, much size) ([]result, error) {
	return compareSizes(ctx, much, much.wide, testbed.Options{WithoutHost: true}, func(b *bench) (*scale, error) {
		if err := b.offer(ctx, testbed.Provider, widesBlueprint, wides, testbed.Consumer); err != nil {
			return nil, err
		}
		one := &subject{instances: b.consumer.Resource(wides).Namespace(namespace), configMaps: b.consumer.Resource(configMaps).Namespace(namespace)}
		one.build = func(name string) *unstructured.Unstructured {
			return object(wides.GroupVersion().String(), "Wide", name, "spec", map[string]any{"count": int64(one.children)})
		}
		one.children = children
		if err := b.bindWithoutRereads(ctx, wides, one); err != nil {
			return nil, err
		}
		s := &scale{bench: b, subject: one, much: much, name: "scale-children", edited: wides.Resource, requests: much.rounds, linearRequests: true}
		s.grow = func(ctx context.Context, to int) (int, error) {
			one.children = to
			return 1, onceServed(func() error { return applyAndWait(ctx, one.instances, one.build(stockName(0))) })
		}
		return s, nil
	})
}

// applyAndWait needs no watch if the answer is ready, as in a workspace.
func applyAndWait(ctx context.Context, in dynamic.ResourceInterface, object *unstructured.Unstructured) error {
	applied, err := in.Apply(ctx, object.GetName(), object, metav1.ApplyOptions{FieldManager: "bench"})
	if err != nil || testbed.ConditionIs(applied, "Ready", "True") == nil {
		return err
	}
	changes, err := in.Watch(ctx, metav1.ListOptions{
		FieldSelector: fields.OneTermEqualSelector(metav1.ObjectNameField, applied.GetName()).String(), ResourceVersion: applied.GetResourceVersion(), TimeoutSeconds: new(int64(60)),
	})
	if err != nil {
		return err
	}
	defer changes.Stop()
	for event := range changes.ResultChan() {
		if changed, is := event.Object.(*unstructured.Unstructured); is && testbed.ConditionIs(changed, "Ready", "True") == nil {
			return nil
		}
	}
	return fmt.Errorf("%s has not become ready", applied.GetName())
}
