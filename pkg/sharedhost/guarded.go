package sharedhost

import (
	"context"
	"errors"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/plane"
)

// Exemptions say what one instance or Operation may use although it is closed. Implementations are safe for concurrent use.
type Exemptions interface {
	// HasNamespace says whether it may read and write in a namespace. It asks no plane.
	HasNamespace(namespace string) bool
	// HasList says whether it may list a resource in all namespaces.
	HasList(resource schema.GroupResource) bool
	// Claim is the last word about a namespace that is closed.
	Claim(ctx context.Context, namespace string) (isExempt bool, err error)
}

// Guard returns the shared host as a provider may use it. Calls in a closed namespace fail with *ClosedError, and reach nothing there.
func (g *Gate) Guard(host plane.Plane, provider logicalcluster.Name, exempt Exemptions) plane.Plane {
	return guarded{Plane: host, gate: g, provider: provider, exempt: exempt}
}

// guarded leaves out Log, which is only asked about the Pods of children.
type guarded struct {
	plane.Plane
	gate     *Gate
	provider logicalcluster.Name
	exempt   Exemptions
}

func (g guarded) check(ctx context.Context, namespace string) error {
	if !IsShared(namespace) || g.exempt.HasNamespace(namespace) {
		return nil
	}
	refusal := g.gate.Check(ctx, g.provider, namespace)
	if !IsRefusal(refusal) {
		return refusal
	}
	if isExempt, err := g.exempt.Claim(ctx, namespace); isExempt || err != nil {
		return err
	}
	return refusal
}

// IsRefusal says whether a namespace is closed, or krop lacks the right to find that out. An exemption holds in both cases.
func IsRefusal(err error) bool {
	_, isClosed := errors.AsType[*ClosedError](err)
	denial, isDenied := plane.DeniedBy(err)
	lacksRight := isDenied && denial.Resource == namespaces.GroupResource()
	return isClosed || lacksRight
}

// Get implements plane.Plane.
func (g guarded) Get(ctx context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	if err := g.check(ctx, object.Namespace); err != nil {
		return nil, err
	}
	return g.Plane.Get(ctx, object)
}

// Find implements plane.Plane.
func (g guarded) Find(ctx context.Context, object plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	if err := g.check(ctx, object.Namespace); err != nil {
		return nil, object, err
	}
	return g.Plane.Find(ctx, object)
}

// List implements plane.Plane. A list of all namespaces fails if it finds an object in a closed one, unless that is the provider's own.
// Leaving it out would pass for its absence, and krop would delete what was made from it.
func (g guarded) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) ([]*unstructured.Unstructured, error) {
	if err := g.check(ctx, namespace); plane.IsGone(err) {
		return nil, nil // a namespace that does not exist is empty
	} else if err != nil {
		return nil, err
	}
	if namespace != "" || g.exempt.HasList(gvr.GroupResource()) {
		return g.Plane.List(ctx, gvr, namespace, options)
	}
	whole := options
	whole.Visit, whole.ReadFeed = nil, nil // nobody sees an object before the check
	objects, err := g.Plane.List(ctx, gvr, namespace, whole)
	if err != nil {
		return nil, err
	}
	reached := sets.New[string]()
	for _, object := range objects {
		if !isOwn(object, g.provider) {
			reached.Insert(object.GetNamespace())
		}
	}
	for _, each := range sets.List(reached) {
		if err := g.check(ctx, each); err != nil {
			return nil, err
		}
	}
	return options.Deliver(objects), nil
}

// Create implements plane.Plane.
func (g guarded) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	if err := g.check(ctx, object.GetNamespace()); err != nil {
		return nil, err
	}
	return g.Plane.Create(ctx, gvr, object, options)
}

// Apply implements plane.Plane.
func (g guarded) Apply(ctx context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	if err := g.check(ctx, desired.GetNamespace()); err != nil {
		return nil, err
	}
	return g.Plane.Apply(ctx, gvr, desired, live, options)
}

// Update implements plane.Plane.
func (g guarded) Update(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	if err := g.check(ctx, object.GetNamespace()); err != nil {
		return nil, err
	}
	return g.Plane.Update(ctx, gvr, object, options)
}

// Delete implements plane.Plane.
func (g guarded) Delete(ctx context.Context, object plane.Object, only plane.DeleteOptions) (bool, error) {
	if err := g.check(ctx, object.Namespace); err != nil {
		return false, err
	}
	return g.Plane.Delete(ctx, object, only)
}
