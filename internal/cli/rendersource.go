package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// fileSource gives a run the objects of files. Each of them is on all planes.
type fileSource struct {
	in      *inputs
	objects []*unstructured.Unstructured
}

var _ operationplan.Source = fileSource{}

// newFileSource gives each object a UID.
func newFileSource(in *inputs, objects []*unstructured.Unstructured) fileSource {
	s := fileSource{in: in}
	for _, object := range objects {
		s.add(object)
	}
	return s
}

// add returns the source's object of this kind and name. That is the first one that was added.
func (s *fileSource) add(object *unstructured.Unstructured) *unstructured.Unstructured {
	if known := s.find(object.GroupVersionKind(), object.GetNamespace(), object.GetName()); known != nil {
		return known
	}
	object = object.DeepCopy()
	object.SetUID(cmp.Or(object.GetUID(), types.UID(fmt.Sprint(offlineCluster, "-", len(s.objects)))))
	s.objects = append(s.objects, object)
	return object
}

func (s fileSource) find(of schema.GroupVersionKind, namespace, name string) *unstructured.Unstructured {
	for _, object := range s.objects {
		if object.GroupVersionKind() == of && object.GetNamespace() == namespace && object.GetName() == name {
			return object
		}
	}
	return nil
}

func (s fileSource) scope() operationplan.Scope {
	return operationplan.Scope{Source: s, Provider: offlineCluster}
}

// scopeOf is that of an instance whose children exist: as the files have them, or else as they are planned.
func (s fileSource) scopeOf(program *engine.Program, of rendered) operationplan.Scope {
	s.objects = slices.Clone(s.objects)
	inventory := v1alpha1.Composition{Host: of.plan.Host}
	for _, node := range of.plan.Nodes {
		for _, child := range node.Children {
			inventory.Resources = append(inventory.Resources, v1alpha1.ComposedResource{
				ID: string(node.ID), Target: node.Target, APIVersion: child.Object.GetAPIVersion(), Resource: child.Key.Resource,
				Namespace: child.Key.Namespace, Name: child.Key.Name, UID: s.add(child.Object).GetUID(),
			})
		}
	}
	scope := s.scope()
	scope.Program, scope.Instance, scope.Composition = program, of.instance.DeepCopy(), inventory
	v1alpha1.Annotate(scope.Instance, v1alpha1.AnnotationCluster, offlineConsumer.String())
	return scope
}

// Resolve implements operationplan.Source.
func (s fileSource) Resolve(_ context.Context, at operationplan.Place) (operationplan.Resolved, error) {
	found, err := s.in.kinds.Resolve(at.Target, at.Kind)
	return operationplan.Resolved{Resource: found.GVR, Namespaced: found.Namespaced}, err
}

// Get implements operationplan.Source.
func (s fileSource) Get(_ context.Context, at operationplan.Place, namespace, name string) (*unstructured.Unstructured, error) {
	return s.find(at.Kind, namespace, name), nil
}

// List implements operationplan.Source.
func (s fileSource) List(_ context.Context, at operationplan.Place, selector labels.Selector) ([]*unstructured.Unstructured, error) {
	found := slices.DeleteFunc(slices.Clone(s.objects), func(object *unstructured.Unstructured) bool {
		return object.GroupVersionKind() != at.Kind || !operationplan.Fits(at.Namespace, object.GetNamespace()) || !selector.Matches(labels.Set(object.GetLabels()))
	})
	slices.SortFunc(found, func(a, b *unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
	})
	return found, nil
}
