package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/api/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	// maxKinds bounds the memory of resolved kinds.
	maxKinds = 4096
	// kindTime is how long a resolved kind is reused, so that a run over many instances asks discovery once.
	kindTime = time.Minute
)

type kindKey struct {
	provider logicalcluster.Name
	target   v1alpha1.Target
	host     string
	kind     schema.GroupVersionKind
}

type resolved struct {
	resource   schema.GroupVersionResource
	namespaced bool
}

// resolve finds the resource of a kind. served may be nil.
func (c *Controller) resolve(ctx context.Context, key kindKey, served *registry.Served) (found resolved, _ error) {
	if served != nil && key.target == v1alpha1.TargetConsumer && key.kind.GroupKind() == served.Kind.GVK().GroupKind() {
		return resolved{key.kind.GroupVersion().WithResource(served.Kind.GVR().Resource), served.Kind.Namespaced()}, nil
	}
	if known, has := c.kinds.Get(key); has {
		return known.(resolved), nil
	}
	export := v1alpha1.ExportKey{Cluster: key.provider}
	schemas, err := c.Planes.On(export.Host(key.host)).Schemas(ctx, key.target, export)
	if err != nil {
		return found, err
	}
	if found.resource, found.namespaced, err = schemas.Resource(ctx, key.kind); err == nil {
		c.kinds.Add(key, found, kindTime)
	}
	return found, err
}

// subject is what a run is for, as it is now. All fields are nil for a run that is for nothing.
type subject struct {
	served            *registry.Served
	instance, watched *unstructured.Unstructured
	children          []v1alpha1.ComposedResource
}

// place is where an entry of reads or writes leads for a subject.
type place struct {
	resolved
	kind         schema.GroupVersionKind
	provider     logicalcluster.Name
	consumer     logicalcluster.Name // empty without an instance
	target       v1alpha1.Target
	host, export string
	// namespace is empty if the kind has none, or if any will do.
	namespace string
}

func (c *Controller) locate(ctx context.Context, op *compiled, of v1alpha1.OperationKind, s subject) (at place, err error) {
	at = place{kind: operationspec.KindOf(of), provider: op.provider, target: targetOf(of), namespace: of.Namespace}
	if s.instance != nil {
		if err := s.lead(&at); err != nil {
			return at, err
		}
	}
	if at.resolved, err = c.resolve(ctx, kindKey{op.provider, at.target, at.host, at.kind}, s.served); !at.namespaced {
		at.namespace = ""
	}
	return at, err
}

// lead points a place to the instance's workspace, host and namespace.
func (s subject) lead(at *place) error {
	program, written := s.served.Program, at.namespace
	at.consumer, at.namespace = logicalcluster.From(s.instance), cmp.Or(written, s.instance.GetNamespace())
	if at.target == v1alpha1.TargetConsumer {
		at.export = s.served.Export.Name
	}
	if at.target != v1alpha1.TargetHost {
		return nil
	}
	if at.host = engine.HostOf(s.instance); at.host == "" && len(program.Hosts) > 0 && !engine.HasHostChildren(s.instance) {
		return errors.New("the instance is on no host yet")
	}
	isolated := at.isolation().Namespace(at.namespace)
	isUsed := func(row v1alpha1.ComposedResource) bool { return row.Namespace == isolated }
	if program.Isolates && (written == "" || slices.ContainsFunc(s.children, isUsed)) {
		at.namespace = isolated
	}
	return nil
}

func (p place) isolation() engine.Isolation {
	return engine.Isolation{Provider: p.provider, Consumer: p.consumer}
}

// isForeign says whether an object is in another consumer's namespace on a host, or is that namespace.
func (p place) isForeign(namespace, name string) bool {
	if p.kind.Group == "" && p.kind.Kind == "Namespace" {
		namespace = name
	}
	return p.target == v1alpha1.TargetHost && engine.IsIsolatedNamespace(namespace) && !p.isolation().Has(namespace)
}

// placeOf is where a run writes an object.
func placeOf(run *v1alpha1.OperationRun, write v1alpha1.RunWrite) place {
	kind := schema.FromAPIVersionAndKind(write.APIVersion, write.Kind)
	at := place{
		resolved: resolved{resource: kind.GroupVersion().WithResource(write.Resource)}, kind: kind, provider: logicalcluster.From(run),
		target: write.Target, host: write.Host, export: write.Export, namespace: write.Namespace,
	}
	if run.Spec.Instance != nil {
		at.consumer = logicalcluster.Name(run.Spec.Instance.Cluster)
	}
	return at
}

func (p place) object(namespace, name string) plane.Object {
	return plane.Object{GVR: p.resource, Kind: p.kind.Kind, Namespace: namespace, Name: name}
}

func (c *Controller) planeOf(ctx context.Context, at place) (plane.Plane, error) {
	export := v1alpha1.ExportKey{Cluster: at.provider, Name: at.export}
	return c.Planes.On(export.Host(at.host)).For(ctx, at.target, export, cmp.Or(at.consumer, at.provider))
}

// childrenAt are the instance's existing children of the place's kind. written is the namespace in the spec.
func (s subject) childrenAt(at place, written string) []v1alpha1.ComposedResource {
	return slices.DeleteFunc(slices.Clone(s.children), func(row v1alpha1.ComposedResource) bool {
		return row.UID == "" || row.Target != at.target || row.Key().GroupResource != at.resource.GroupResource() || written != "" && row.Namespace != at.namespace
	})
}

// read returns the objects that an entry selects, sorted.
func (c *Controller) read(ctx context.Context, op *compiled, read v1alpha1.OperationRead, s subject) (found []*unstructured.Unstructured, _ error) {
	at, err := c.locate(ctx, op, read.OperationKind, s)
	if err != nil {
		return nil, err
	}
	on, err := c.planeOf(ctx, at)
	if err != nil {
		return nil, err
	}
	var named []v1alpha1.ComposedResource
	switch {
	case read.Child != "":
		named = slices.DeleteFunc(s.childrenAt(at, read.Namespace), func(row v1alpha1.ComposedResource) bool { return row.ID != read.Child })
	case read.Name != "":
		named = append(named, v1alpha1.ComposedResource{Namespace: at.namespace, Name: read.Name})
	default:
		selector, _ := operationspec.SelectorOf(read.Selector) // it has compiled
		if found, err = on.List(ctx, at.resource, at.namespace, selector, c.Limits.Of(budget.SelectedObjects)); err != nil {
			return nil, fmt.Errorf("listing %s: %w", at.resource.GroupResource(), err)
		}
	}
	for _, row := range named {
		switch object, err := on.Get(ctx, at.object(row.Namespace, row.Name)); {
		case plane.IsGone(err):
		case err != nil:
			return nil, fmt.Errorf("reading %s %q: %w", at.kind.Kind, row.Name, err)
		case fits(row.UID, object.GetUID()):
			found = append(found, object)
		}
	}
	return slices.DeleteFunc(found, func(object *unstructured.Unstructured) bool {
		object.SetManagedFields(nil)
		return at.isForeign(object.GetNamespace(), object.GetName()) || at.target == v1alpha1.TargetHost && engine.IsOfOtherProvider(object, op.provider)
	}), nil
}
