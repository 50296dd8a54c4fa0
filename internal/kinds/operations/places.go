package operations

import (
	"cmp"
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

const (
	// maxKinds bounds the memory of resolved kinds.
	maxKinds = 4096
	// kindTime is how long a resolved kind is reused, so that a run over many instances asks discovery once.
	kindTime = time.Minute
)

// planeSource reads from the planes.
type planeSource struct {
	*Controller
	exempt sharedhost.Fixed
}

var _ operationplan.Source = planeSource{}

// scope has no instance. served may be nil.
func (c *Controller) scope(op *compiled, served *registry.Served) operationplan.Scope {
	scope := operationplan.Scope{Source: planeSource{c, exemptionsOf(op.Operation)}, Provider: op.provider}
	if served != nil {
		scope.Program = served.Program
	}
	return scope
}

// Resolve implements operationplan.Source.
func (s planeSource) Resolve(ctx context.Context, at operationplan.Place) (found operationplan.Resolved, _ error) {
	key := operationplan.Place{Provider: at.Provider, Target: at.Target, Host: at.Host, Kind: at.Kind}
	if known, has := s.resolved.Get(key); has {
		return known.(operationplan.Resolved), nil
	}
	schemas, err := s.planesOf(at).Schemas(ctx, at.Target, v1alpha1.ExportKey{Cluster: at.Provider})
	if err != nil {
		return found, err
	}
	if found.Resource, found.Namespaced, err = schemas.Resource(ctx, at.Kind); err == nil {
		s.resolved.Add(key, found, kindTime)
	}
	return found, err
}

// Get implements operationplan.Source.
func (s planeSource) Get(ctx context.Context, at operationplan.Place, namespace, name string) (*unstructured.Unstructured, error) {
	on, err := s.guardedPlane(ctx, at, s.exempt)
	if err != nil {
		return nil, err
	}
	object, err := on.Get(ctx, objectAt(at, namespace, name))
	if plane.IsGone(err) {
		return nil, nil
	}
	return object, err
}

// List implements operationplan.Source.
func (s planeSource) List(ctx context.Context, at operationplan.Place, selector labels.Selector) ([]*unstructured.Unstructured, error) {
	on, err := s.guardedPlane(ctx, at, s.exempt)
	if err != nil {
		return nil, err
	}
	return on.List(ctx, at.Resource, at.Namespace, plane.ListOptions{Labels: selector, Limit: s.Limits.Of(budget.SelectedObjects)})
}

// placeOf is where a run writes an object.
func placeOf(run *v1alpha1.OperationRun, write v1alpha1.RunWrite) operationplan.Place {
	kind := schema.FromAPIVersionAndKind(write.APIVersion, write.Kind)
	at := operationplan.Place{
		Resolved: operationplan.Resolved{Resource: kind.GroupVersion().WithResource(write.Resource)}, Kind: kind, Provider: logicalcluster.From(run),
		Target: write.Target, Host: write.Host, Export: write.Export, Namespace: write.Namespace,
	}
	if run.Spec.Instance != nil {
		at.Consumer = logicalcluster.Name(run.Spec.Instance.Cluster)
	}
	return at
}

func objectAt(at operationplan.Place, namespace, name string) plane.Object {
	return plane.Object{GVR: at.Resource, Kind: at.Kind.Kind, Namespace: namespace, Name: name}
}

func (c *Controller) planesOf(at operationplan.Place) *plane.Set {
	return c.Planes.On(v1alpha1.ExportKey{Cluster: at.Provider}.Host(at.Host))
}

func (c *Controller) planeOf(ctx context.Context, at operationplan.Place) (plane.Plane, error) {
	return c.planesOf(at).For(ctx, at.Target, v1alpha1.ExportKey{Cluster: at.Provider, Name: at.Export}, cmp.Or(at.Consumer, at.Provider))
}
