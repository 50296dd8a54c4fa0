package plane

import (
	"context"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/uuid"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/lending"
)

// workspacePlane is a server in kcp, in which krop writes for a provider. It writes no new reference to an APIExport or a WorkspaceType
// that the provider may not use. Kinds without such references cost no request.
type workspacePlane struct {
	*server
	kcp      *rest.Config
	provider logicalcluster.Name
}

// Create implements Plane.
func (p workspacePlane) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if !lending.Concerns(gvr.GroupResource()) {
		return p.server.Create(ctx, gvr, object, options)
	}
	creator, obstacle := p.creatorOf(ctx, gvr, object, options)
	if obstacle == nil {
		return creator.Create(ctx, gvr, object, options)
	}
	if _, err := p.Get(ctx, locate(gvr, object)); err == nil {
		return nil, lending.AlreadyExists(gvr.GroupResource(), object.GetName(), obstacle)
	}
	return nil, obstacle
}

// Apply implements Plane.
func (p workspacePlane) Apply(ctx context.Context, gvr schema.GroupVersionResource, desired, live *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if err := p.checkChange(ctx, gvr, desired); err != nil {
		return nil, err
	}
	return p.server.Apply(ctx, gvr, desired, live, options)
}

// Update implements Plane.
func (p workspacePlane) Update(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if err := p.checkChange(ctx, gvr, object); err != nil {
		return nil, err
	}
	return p.server.Update(ctx, gvr, object, options)
}

// creatorOf checks the references of a new object, and returns the server to create it with.
func (p workspacePlane) creatorOf(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) (*server, error) {
	references, err := p.completeReferences(ctx, gvr, object, options)
	if err != nil {
		return nil, err
	}
	creator, provider := p.server, p.newProvider()
	err = p.within(ctx, func(ctx context.Context) error {
		err := provider.Check(ctx, references...)
		// No export of krop's may write the bindings of its consumers.
		if err == nil && p.target == v1alpha1.TargetProvider && lending.NeedsConfinedCreate(gvr.GroupResource()) {
			creator, err = p.confined(ctx, provider)
		}
		return err
	})
	return creator, err
}

func (p workspacePlane) confined(ctx context.Context, provider *lending.Provider) (*server, error) {
	config, err := provider.Confined(ctx)
	if err != nil {
		return nil, err
	}
	client, err := discovery.NewDiscoveryClientForConfig(config)
	if err != nil {
		return nil, err
	}
	confined := *p.server
	confined.client = client.RESTClient()
	return &confined, nil
}

// completeReferences learns from a dry run what the object leaves to kcp.
func (p workspacePlane) completeReferences(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options WriteOptions) ([]lending.Reference, error) {
	references, err := lending.ReferencesOf(gvr.GroupResource(), object, p.cluster())
	if err != nil || !slices.ContainsFunc(references, lending.Reference.IsIncomplete) {
		return references, err
	}
	options.DryRun = true
	completed, err := p.server.Create(ctx, gvr, object, options)
	if apierrors.IsAlreadyExists(err) { // the caller may be about to replace it
		renamed := object.DeepCopy()
		renamed.SetName("krop-" + string(uuid.NewUUID()))
		completed, err = p.server.Create(ctx, gvr, renamed, options)
	}
	if err != nil {
		return nil, err
	}
	return lending.ReferencesOf(gvr.GroupResource(), completed, p.cluster())
}

// checkChange checks the references that a write adds, so existing objects stay writable. It reads the object, since not all callers have it.
func (p workspacePlane) checkChange(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured) error {
	if !lending.Concerns(gvr.GroupResource()) {
		return nil
	}
	wanted, err := lending.ReferencesOf(gvr.GroupResource(), object, p.cluster())
	if err != nil {
		return err
	}
	live, err := p.Get(ctx, locate(gvr, object))
	if err != nil {
		return err
	}
	added := lending.Added(wanted, live, p.cluster())
	if len(added) == 0 {
		return nil
	}
	return p.within(ctx, func(ctx context.Context) error { return p.newProvider().Check(ctx, added...) })
}

func (p workspacePlane) newProvider() *lending.Provider {
	return lending.NewProvider(inWorkspace(p.kcp, p.provider), p.provider)
}

// cluster is the workspace that is written to.
func (p workspacePlane) cluster() logicalcluster.Name {
	if p.target == v1alpha1.TargetConsumer {
		return p.consumer
	}
	return p.provider
}

func inWorkspace(kcp *rest.Config, cluster logicalcluster.Name) *rest.Config {
	return at(kcp, kcp.Host+"/clusters/"+cluster.String())
}
