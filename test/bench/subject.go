package main

import (
	"context"
	_ "embed"
	"errors"
	"fmt"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
)

//go:embed layers.yaml
var layersBlueprint string

var layers = bares.GroupVersion().WithResource("layers")

// subject is a kind in a workspace, as its user sees it. It learns of everything by watches, whoever serves the kind. The children of
// an instance are ConfigMaps with its name and their number, and its status shows the first one's data.observed.
type subject struct {
	instances, configMaps         dynamic.ResourceInterface
	seenInstances, seenConfigMaps *observer
	children                      int
	build                         func(name string) *unstructured.Unstructured
}

func layer(name string) *unstructured.Unstructured { return instance("Layer", name) }

func layersOf(client dynamic.Interface) *subject {
	return &subject{
		instances: client.Resource(layers).Namespace(namespace), configMaps: client.Resource(configMaps).Namespace(namespace),
		children: children, build: layer,
	}
}

// watch has to be called first. The watches end with ctx.
func (s *subject) watch(ctx context.Context) (err error) {
	if s.seenInstances, err = observe(ctx, s.instances); err != nil {
		return err
	}
	s.seenConfigMaps, err = observe(ctx, s.configMaps)
	return err
}

func (s *subject) childrenOf(name string) (names []string) {
	for child := range s.children {
		names = append(names, fmt.Sprintf("%s-%d", name, child))
	}
	return names
}

// create returns at the server's answer.
func (s *subject) create(ctx context.Context, name string) error {
	_, err := s.instances.Create(ctx, s.build(name), metav1.CreateOptions{})
	return err
}

// createReady returns when the instance is ready, and its children are there.
func (s *subject) createReady(ctx context.Context, name string) error {
	if err := s.create(ctx, name); err != nil {
		return err
	}
	return s.awaitReady(name)
}

func (s *subject) awaitReady(name string) error {
	return errors.Join(s.seenConfigMaps.await(isThere, s.childrenOf(name)...), s.seenInstances.await(isReady, name))
}

// change writes into the first child, and waits until the instance's status shows that.
func (s *subject) change(ctx context.Context, name, value string) error {
	patch := fmt.Appendf(nil, `{"data":{"observed":%q}}`, value)
	if _, err := s.configMaps.Patch(ctx, name+"-0", types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
		return err
	}
	return s.seenInstances.await(func(object *unstructured.Unstructured) bool {
		if object == nil {
			return false
		}
		shown, _, _ := unstructured.NestedString(object.Object, "status", "observed")
		return shown == value
	}, name)
}

// delete returns at the server's answer.
func (s *subject) delete(ctx context.Context, name string) error {
	return s.instances.Delete(ctx, name, metav1.DeleteOptions{})
}

func (s *subject) awaitGone(name string) error {
	return errors.Join(s.seenConfigMaps.await(isGone, s.childrenOf(name)...), s.seenInstances.await(isGone, name))
}

// deleteWhole returns when the instance and its children are gone.
func (s *subject) deleteWhole(ctx context.Context, name string) error {
	if err := s.delete(ctx, name); err != nil {
		return err
	}
	return s.awaitGone(name)
}
