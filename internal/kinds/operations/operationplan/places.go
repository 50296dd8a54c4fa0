// Package operationplan decides what the functions of a run get, and where and under which names the objects of their answer go. It reads
// only through a Source and writes nothing, so that `krop render` shows what the server would do.
package operationplan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Source has kinds and objects: those of the planes, or those of files.
type Source interface {
	// Resolve finds the resource of the place's kind.
	Resolve(ctx context.Context, at Place) (Resolved, error)
	// Get returns nil if the object does not exist.
	Get(ctx context.Context, at Place, namespace, name string) (*unstructured.Unstructured, error)
	// List is sorted by namespace and name.
	List(ctx context.Context, at Place, selector labels.Selector) ([]*unstructured.Unstructured, error)
}

// Resolved is what discovery says about a kind.
type Resolved struct {
	Resource   schema.GroupVersionResource
	Namespaced bool
}

// Place is where the watch, or an entry of reads or writes, leads.
type Place struct {
	Resolved
	Kind     schema.GroupVersionKind
	Provider logicalcluster.Name
	// Consumer is empty without an instance.
	Consumer     logicalcluster.Name
	Target       v1alpha1.Target
	Host, Export string
	// Namespace is empty if the kind has none, or if any will do.
	Namespace string
}

// Scope is what a run is for, as it is now.
type Scope struct {
	Source   Source
	Provider logicalcluster.Name
	// Program is nil without spec.for.
	Program *engine.Program
	// Instance may be nil. Composition is its inventory.
	Instance    *unstructured.Unstructured
	Composition v1alpha1.Composition
}

// ForWatch is the scope of spec.watch, which has nothing to do with an instance.
func (s Scope) ForWatch() Scope { return Scope{Source: s.Source, Provider: s.Provider} }

// Locate finds the place of an entry.
func (s Scope) Locate(ctx context.Context, of v1alpha1.OperationKind) (at Place, err error) {
	at = Place{Kind: operationspec.KindOf(of), Provider: s.Provider, Target: operationspec.TargetOf(of), Host: of.Host, Namespace: of.Namespace}
	if s.Instance != nil {
		if err := s.lead(&at); err != nil {
			return at, err
		}
	}
	if s.hasInstances(at) {
		defined := s.Program.CRD.Spec
		at.Resolved = Resolved{at.Kind.GroupVersion().WithResource(defined.Names.Plural), defined.Scope == apiextensionsv1.NamespaceScoped}
	} else {
		at.Resolved, err = s.Source.Resolve(ctx, at)
	}
	if !at.Namespaced {
		at.Namespace = ""
	}
	return at, err
}

// hasInstances says whether the objects of a place are the blueprint's instances.
func (s Scope) hasInstances(at Place) bool {
	return s.Program != nil && at.Target == v1alpha1.TargetConsumer && at.Kind.Group == s.Program.CRD.Spec.Group && at.Kind.Kind == s.Program.CRD.Spec.Names.Kind
}

// lead points a place to the instance's workspace, host and namespace.
func (s Scope) lead(at *Place) error {
	written := at.Namespace
	at.Consumer, at.Namespace = logicalcluster.From(s.Instance), cmp.Or(written, s.Instance.GetNamespace())
	if at.Target == v1alpha1.TargetConsumer {
		at.Export = s.Program.Export.Name
	}
	if at.Target != v1alpha1.TargetHost {
		return nil
	}
	if at.Host = cmp.Or(at.Host, s.Composition.Host); at.Host == "" && len(s.Program.Hosts) > 0 && !engine.HasHostChildren(s.Instance) {
		return errors.New("the instance is on no host yet")
	}
	isolated := at.isolation().Namespace(at.Namespace)
	isUsed := func(row v1alpha1.ComposedResource) bool { return row.Namespace == isolated }
	if s.Program.Isolates && (written == "" || at.Host == s.Composition.Host && slices.ContainsFunc(s.Composition.Resources, isUsed)) {
		at.Namespace = isolated
	}
	return nil
}

func (p Place) isolation() engine.Isolation {
	return engine.Isolation{Provider: p.Provider, Consumer: p.Consumer}
}

// isForeign says whether an object is in another consumer's namespace on a host, or is that namespace.
func (p Place) isForeign(namespace, name string) bool {
	if p.Kind.Group == "" && p.Kind.Kind == "Namespace" {
		namespace = name
	}
	return p.Target == v1alpha1.TargetHost && engine.IsIsolatedNamespace(namespace) && !p.isolation().Has(namespace)
}

// childrenAt are the instance's existing children of the place's kind. written is the namespace in the spec.
func (s Scope) childrenAt(at Place, written string) []v1alpha1.ComposedResource {
	if at.Target == v1alpha1.TargetHost && at.Host != s.Composition.Host {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(s.Composition.Resources), func(row v1alpha1.ComposedResource) bool {
		return row.UID == "" || row.Target != at.Target || row.Key().GroupResource != at.Resource.GroupResource() || written != "" && row.Namespace != at.Namespace
	})
}

// Read returns the objects that an entry selects, sorted.
func (s Scope) Read(ctx context.Context, read v1alpha1.OperationRead) ([]*unstructured.Unstructured, error) {
	at, err := s.Locate(ctx, read.OperationKind)
	if err != nil {
		return nil, err
	}
	return s.readAt(ctx, at, read)
}

func (s Scope) readAt(ctx context.Context, at Place, read v1alpha1.OperationRead) (found []*unstructured.Unstructured, err error) {
	var named []v1alpha1.ComposedResource
	switch {
	case read.Child != "":
		// Both the Operation and the instance may be from before a rename.
		named = slices.DeleteFunc(s.childrenAt(at, read.Namespace), func(row v1alpha1.ComposedResource) bool {
			return s.Program.FirstIDs.Of(row.ID) != s.Program.FirstIDs.Of(read.Child)
		})
	case read.Name != "":
		named = append(named, v1alpha1.ComposedResource{Namespace: at.Namespace, Name: read.Name})
	default:
		selector, _ := operationspec.SelectorOf(read.Selector) // it has compiled
		if found, err = s.Source.List(ctx, at, selector); err != nil {
			return nil, fmt.Errorf("listing %s: %w", at.Resource.GroupResource(), err)
		}
	}
	for _, row := range named {
		switch object, err := s.Source.Get(ctx, at, row.Namespace, row.Name); {
		case err != nil:
			return nil, fmt.Errorf("reading %s %q: %w", at.Kind.Kind, row.Name, err)
		case object != nil && Fits(row.UID, object.GetUID()):
			found = append(found, object)
		}
	}
	return slices.DeleteFunc(found, func(object *unstructured.Unstructured) bool {
		object.SetManagedFields(nil)
		return at.isForeign(object.GetNamespace(), object.GetName()) || at.Target == v1alpha1.TargetHost && engine.IsOfOtherProvider(object, s.Provider)
	}), nil
}

// Fits says whether a value is the wanted one, if one is wanted.
func Fits[T ~string](wanted, is T) bool { return wanted == "" || wanted == is }
