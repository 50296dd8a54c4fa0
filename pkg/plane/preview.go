package plane

import (
	"context"
	"errors"
	"net/url"

	"github.com/kcp-dev/logicalcluster/v3"
	"golang.org/x/sync/semaphore"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// errPreview is the error of a write that a preview must not make.
var errPreview = errors.New("a preview writes nothing")

// previewCalls is how many calls all previews together have in flight. They look at many instances at a time, and must leave most of a
// plane's slots to requests of consumers.
const previewCalls = 8

// ForPreview returns the same planes for work that must change nothing: they read and make dry runs, a few at a time, and fail all
// writes.
func ForPreview(planes Planes) Planes {
	return previewPlanes{planes: planes, slots: semaphore.NewWeighted(previewCalls)}
}

type previewPlanes struct {
	planes Planes
	slots  *semaphore.Weighted
}

// For implements Planes.
func (p previewPlanes) For(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, consumer logicalcluster.Name) (Plane, error) {
	at, err := p.planes.For(ctx, target, export, consumer)
	if err != nil {
		return nil, err
	}
	return previewPlane{at, p.slots}, nil
}

// OnHost implements Planes.
func (p previewPlanes) OnHost(host v1alpha1.HostKey) Planes {
	p.planes = p.planes.OnHost(host)
	return p
}

type previewPlane struct {
	plane Plane
	slots *semaphore.Weighted
}

func (p previewPlane) acquire(ctx context.Context) error {
	if err := p.slots.Acquire(ctx, 1); err != nil {
		return reach(err)
	}
	return nil
}

// Get implements Plane.
func (p previewPlane) Get(ctx context.Context, object Object) (*unstructured.Unstructured, error) {
	if err := p.acquire(ctx); err != nil {
		return nil, err
	}
	defer p.slots.Release(1)
	return p.plane.Get(ctx, object)
}

// Find implements Plane.
func (p previewPlane) Find(ctx context.Context, object Object) (*unstructured.Unstructured, Object, error) {
	if err := p.acquire(ctx); err != nil {
		return nil, object, err
	}
	defer p.slots.Release(1)
	return p.plane.Find(ctx, object)
}

// List implements Plane.
func (p previewPlane) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options ListOptions) ([]*unstructured.Unstructured, error) {
	if err := p.acquire(ctx); err != nil {
		return nil, err
	}
	defer p.slots.Release(1)
	return p.plane.List(ctx, gvr, namespace, options)
}

// Create implements Plane.
func (p previewPlane) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if !options.DryRun {
		return nil, errPreview
	}
	if err := p.acquire(ctx); err != nil {
		return nil, err
	}
	defer p.slots.Release(1)
	return p.plane.Create(ctx, gvr, object, options)
}

// Apply implements Plane.
func (p previewPlane) Apply(ctx context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if !options.DryRun {
		return nil, errPreview
	}
	if err := p.acquire(ctx); err != nil {
		return nil, err
	}
	defer p.slots.Release(1)
	return p.plane.Apply(ctx, gvr, desired, live, options)
}

// Update implements Plane.
func (p previewPlane) Update(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if !options.DryRun {
		return nil, errPreview
	}
	if err := p.acquire(ctx); err != nil {
		return nil, err
	}
	defer p.slots.Release(1)
	return p.plane.Update(ctx, gvr, object, options)
}

// Delete implements Plane.
func (previewPlane) Delete(context.Context, Object, DeleteOptions) (bool, error) {
	return false, errPreview
}

// Log implements Plane.
func (p previewPlane) Log(ctx context.Context, pod Object, query url.Values, limit int64) ([]byte, error) {
	return p.plane.Log(ctx, pod, query, limit)
}
