package main

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
)

const (
	// children of an instance of Five, and writes of the hand-written client.
	children = 5
)

// hostCreates compares an instance with five children on the host to a client that makes the same calls there. Krop
// stores the instance in between, for the consumer who waits behind kcp; a client that has to keep what it was asked
// for as well stores a ConfigMap through the same kcp. Krop then stores its status too, which neither client does.
func (b *bench) hostCreates(ctx context.Context, much size) ([]result, error) {
	samples, err := b.repeat(much.operations,
		operation{what: "instance with five children", do: func(i int) error {
			return create(ctx, b.consumer, hosteds, instance("Hosted", fmt.Sprintf("hosted-%d", i)))
		}},
		operation{what: "hand-written client that keeps one object in kcp", do: func(i int) error {
			name := fmt.Sprintf("host-kept-%d", i)
			return byHand(ctx, handWritten{Interface: b.host}, name, func() error { return create(ctx, b.consumer, configMaps, configMap(name)) })
		}},
		operation{what: "hand-written client of the host alone", do: func(i int) error {
			return byHand(ctx, handWritten{Interface: b.host}, fmt.Sprintf("host-hand-%d", i))
		}})
	if err != nil {
		return nil, err
	}
	report("Create with five children on the host", samples...)
	return []result{samples[0].against(samples[1], "host", noAim, p50), samples[0].against(samples[2], "host-alone", noAim, p50)}, nil
}

// byHand dry-runs five ConfigMaps side by side, does what is to be done in between, and then creates them side by side.
func byHand(ctx context.Context, client handWritten, name string, between ...func() error) error {
	create := func(options metav1.CreateOptions) error {
		return sideBySide(ctx, name, children, func(ctx context.Context, child string) error {
			_, err := client.Resource(configMaps).Namespace(namespace).Create(ctx, client.configMap(child), options)
			return err
		})
	}
	if err := create(dryRunning); err != nil {
		return err
	}
	for _, do := range between {
		if err := do(); err != nil {
			return err
		}
	}
	return create(metav1.CreateOptions{})
}

// mostCalls is how many calls a client has in flight for one instance, as krop has.
const mostCalls = 32

// sideBySide calls an API server for each child of an object.
func sideBySide(ctx context.Context, name string, children int, call func(ctx context.Context, child string) error) error {
	calls, ctx := errgroup.WithContext(ctx)
	calls.SetLimit(mostCalls)
	for child := range children {
		calls.Go(func() error { return call(ctx, fmt.Sprintf("%s-%d", name, child)) })
	}
	return calls.Wait()
}

func create(ctx context.Context, client dynamic.Interface, resource schema.GroupVersionResource, object *unstructured.Unstructured) error {
	_, err := client.Resource(resource).Namespace(namespace).Create(ctx, object, metav1.CreateOptions{})
	return err
}

func instance(kind, name string) *unstructured.Unstructured {
	return object(bares.GroupVersion().String(), kind, name, "spec", map[string]any{"text": "some text"})
}

func (h handWritten) configMap(name string) *unstructured.Unstructured {
	object := configMap(name)
	object.SetOwnerReferences(h.owners)
	return object
}

func configMap(name string) *unstructured.Unstructured {
	return object("v1", "ConfigMap", name, "data", map[string]any{"text": "some text"})
}

func object(apiVersion, kind, name, field string, value map[string]any) *unstructured.Unstructured {
	return &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": apiVersion, "kind": kind,
		"metadata": map[string]any{"name": name, "namespace": namespace},
		field:      value,
	}}
}
