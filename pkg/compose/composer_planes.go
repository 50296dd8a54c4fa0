package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/namespacesetup"
	"go.opendefense.cloud/krop/pkg/compose/placement"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

// plane is what a target means for the request's instance.
func (c *Composer) plane(ctx context.Context, request Request, target v1alpha1.Target) (plane.Plane, error) {
	at, err := request.subject().Plane(ctx, c.planes, target)
	if err != nil || target != v1alpha1.TargetConsumer || c.consumers == nil {
		return at, err
	}
	return c.withinClaims(request, at), nil
}

// tooNarrow is a consumer's workspace that shows only the blueprint's own objects of kinds that the revision reads or adopts. kcp
// would answer as if the others didn't exist, and krop would prune what depends on them. So these claims count as not accepted.
// Children can still be found and deleted.
type tooNarrow struct {
	plane.Plane
	resources []schema.GroupResource
}

// withinClaims returns the workspace itself, unless a claim is too narrow.
func (c *Composer) withinClaims(request Request, workspace plane.Plane) plane.Plane {
	lacks := func(claim v1alpha1.PermissionClaim) bool {
		missing, _ := c.consumers.Unaccepted(request.Program.Export, request.Consumer, []v1alpha1.PermissionClaim{claim})
		return len(missing) > 0
	}
	var resources []schema.GroupResource
	for _, claim := range claimscope.Needs(request.Program) {
		if claimscope.IsWide(claim) && lacks(claim) && !lacks(claimscope.Plain(claim)) {
			resources = append(resources, claim.GroupResource())
		}
	}
	if len(resources) == 0 {
		return workspace
	}
	return tooNarrow{workspace, resources}
}

func (t tooNarrow) check(verb string, gvr schema.GroupVersionResource) error {
	if slices.Contains(t.resources, gvr.GroupResource()) {
		return plane.Denial{Verb: verb, Resource: gvr.GroupResource()}
	}
	return nil
}

// Get implements plane.Plane.
func (t tooNarrow) Get(ctx context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	if err := t.check("get", object.GVR); err != nil {
		return nil, err
	}
	return t.Plane.Get(ctx, object)
}

// List implements plane.Plane.
func (t tooNarrow) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) ([]*unstructured.Unstructured, error) {
	if err := t.check("list", gvr); err != nil {
		return nil, err
	}
	return t.Plane.List(ctx, gvr, namespace, options)
}

// Create implements plane.Plane.
func (t tooNarrow) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (*unstructured.Unstructured, error) {
	if err := t.check("create", gvr); err != nil {
		return nil, err
	}
	return t.Plane.Create(ctx, gvr, object, options)
}

// fleet knows a provider's Hosts and blueprints. Safe for concurrent use.
type fleet interface {
	placement.Hosts
	namespacesetup.Blueprints
}

// noFleet knows no other blueprint, and no unschedulable Host.
type noFleet struct{}

// IsSchedulable implements fleet.
func (noFleet) IsSchedulable(context.Context, v1alpha1.HostKey) (bool, error) { return true, nil }

// Siblings implements fleet.
func (noFleet) Siblings(v1alpha1.ExportKey) []*engine.Program { return nil }

// NewestIn implements namespacesetup.Blueprints.
func (noFleet) NewestIn(v1alpha1.ExportKey, namespacesetup.Place) *engine.Program { return nil }
