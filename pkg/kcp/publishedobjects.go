package kcp

import (
	"context"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// publishedObjects are the exports, or the endpoint slices, of a provider's workspace. They are watched, so that what somebody takes away
// or changes is repaired at once and not at the next resync.
type publishedObjects struct {
	bindings  *Bindings
	workspace logicalcluster.Name
	versions  map[string]string // by name
	listed    bool
}

var _ plane.Observer[*metav1.PartialObjectMetadata] = &publishedObjects{}

// followPublished watches what krop publishes in a workspace until stop is called.
func (b *Bindings) followPublished(workspace logicalcluster.Name) (stop context.CancelFunc, err error) {
	config := rest.CopyConfig(b.client.config)
	config.Host += workspace.Path().RequestPath()
	client, err := metadata.NewForConfig(config)
	if err != nil {
		return nil, fmt.Errorf("client for %s: %w", workspace, err)
	}
	ctx, stop := context.WithCancel(context.Background())
	for _, resource := range []schema.GroupVersionResource{apiExports.WithVersion("v1alpha2"), endpointSlices} {
		objects := client.Resource(resource)
		source := &cache.ListWatch{
			ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
				return objects.List(ctx, options)
			},
			WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
				watching, err := objects.Watch(ctx, options)
				if utilnet.IsConnectionRefused(err) { // the reflector would resume later without a list
					return nil, apierrors.NewResourceExpired(err.Error())
				}
				return watching, err
			},
		}
		published := &publishedObjects{bindings: b, workspace: workspace, versions: map[string]string{}}
		go plane.Reflect(ctx, resource.Resource+" of "+workspace.String(), source, published)
	}
	return stop, nil
}

// Put implements plane.Observer.
func (p *publishedObjects) Put(object *metav1.PartialObjectMetadata) {
	before, known := p.versions[object.Name]
	p.versions[object.Name] = object.ResourceVersion
	if known && before != object.ResourceVersion {
		p.changed(object.Name)
	}
}

// Remove implements plane.Observer.
func (p *publishedObjects) Remove(id plane.ObjectID, _ *metav1.PartialObjectMetadata) {
	delete(p.versions, id.Name)
	p.changed(id.Name)
}

func (p *publishedObjects) changed(name string) {
	if tracked, err := p.bindings.of(v1alpha1.ExportKey{Cluster: p.workspace, Name: name}); err == nil {
		tracked.change(func() *Event { return &Event{Type: ExportChanged} })
	}
}

// IDs implements plane.Observer.
func (p *publishedObjects) IDs() []plane.ObjectID {
	ids := make([]plane.ObjectID, 0, len(p.versions))
	for name := range p.versions {
		ids = append(ids, plane.ObjectID{Cluster: p.workspace.String(), Name: name})
	}
	return ids
}

// Listed implements plane.Observer. Another list follows a cut: kcp may have restarted, and lost its routes (see announceSliceKind).
func (p *publishedObjects) Listed() {
	if p.listed {
		for name := range p.versions {
			p.changed(name)
		}
	}
	p.listed = true
}
