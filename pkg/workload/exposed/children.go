// Package exposed finds the children and Pods that a blueprint lets the consumer of an instance reach, also in nested instances. It
// starts from the UIDs in stored inventories, which no user can write. All its errors are for consumers, and quote no host.
package exposed

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// maxNested bounds the reads of etcd for one search, which each open session repeats. It also ends a circle of instances.
const maxNested = 20

// Instance is a stored instance with what decides about its exposure.
type Instance struct {
	Key       v1alpha1.InstanceKey
	Object    *unstructured.Unstructured
	Inventory v1alpha1.Composition
	// Program is the instance's revision, and Newest the blueprint's. Both must expose a resource, since consumers can pin revisions.
	Program, Newest *engine.Program
	// Paused says why krop changes no child now; empty if it does.
	Paused string
}

// Host is the cluster that has the instance's Pods.
func (i *Instance) Host() v1alpha1.HostKey { return i.Key.Export.Host(i.Inventory.Host) }

// Store reads instances as they are now. Its errors are for consumers.
type Store interface {
	Load(ctx context.Context, key v1alpha1.InstanceKey) (*Instance, error)
	// Nested returns the instance with the row's UID; nil if there is none.
	Nested(ctx context.Context, parent v1alpha1.InstanceKey, row v1alpha1.ComposedResource) (*Instance, error)
}

// Finder searches the instances of all blueprints. Safe for concurrent use.
type Finder struct {
	Store  Store
	Planes plane.Planes
}

// Query says what a consumer asks for.
type Query struct {
	Key v1alpha1.InstanceKey
	// UID is empty for whichever instance has the key now.
	UID      types.UID
	Exposure v1alpha1.Exposure
	// Resource is an id, or a path of ids such as database/server. Empty means all.
	Resource string
	// Port is only for ExposePortForward.
	Port int32
}

// Child is an exposed object on a host.
type Child struct {
	v1alpha1.ComposedResource
	// Path has the ids that lead to the child from the instance that was asked for.
	Path string
	// Of is the instance whose inventory has the row.
	Of *Instance
}

// Found is the result of a search. Its Query has the instance's UID.
type Found struct {
	Query
	Instance *Instance
	// Children is empty if none of the exposed resources has an object yet.
	Children []Child
}

// Find asks no host. Warnings in ctx say what is left out.
func (f Finder) Find(ctx context.Context, query Query) (*Found, error) {
	instance, err := f.Store.Load(ctx, query.Key)
	if err != nil {
		return nil, err
	}
	if query.UID != "" && query.UID != instance.Object.GetUID() {
		return nil, apierrors.NewBadRequest("the instance was deleted, and another one has its name now")
	}
	query.UID = instance.Object.GetUID()
	s := &search{Query: query, store: f.Store}
	children, err := s.childrenOf(ctx, instance, "", query.Resource)
	if err != nil {
		return nil, err
	}
	return &Found{Query: query, Instance: instance, Children: children}, nil
}

// Confirm searches again, and fails unless the children are still exposed in the same instance.
func (f Finder) Confirm(ctx context.Context, query Query, children ...Child) error {
	now, err := f.Find(ctx, query)
	if err != nil {
		return err
	}
	for _, child := range children {
		if !slices.ContainsFunc(now.Children, func(other Child) bool { return other.UID == child.UID }) {
			return apierrors.NewBadRequest(fmt.Sprintf("resource %q was replaced or removed, or no longer exposes %s", child.Path, query.noun()))
		}
	}
	return nil
}

// paths name the resources of the children.
func (f *Found) paths() (paths []string) {
	for _, child := range f.Children {
		paths = append(paths, child.Path)
	}
	slices.Sort(paths)
	return slices.Compact(paths)
}

// CheckOneResource fails if the children are of several resources. To guess could run a command in the wrong place.
func (f *Found) CheckOneResource() error {
	if paths := f.paths(); len(paths) > 1 {
		return apierrors.NewBadRequest(fmt.Sprintf("several resources expose %s: choose one of %s, with --resource", f.noun(), strings.Join(paths, ", ")))
	}
	return nil
}

// search is one Find under way.
type search struct {
	Query
	store  Store
	nested int
}

// childrenOf returns the exposed children of an instance and of those in it. prefix is the path to it, and resource the rest of the
// path that is asked for.
func (s *search) childrenOf(ctx context.Context, of *Instance, prefix, resource string) (children []Child, _ error) {
	id, rest, _ := strings.Cut(resource, "/")
	ids, err := s.exposedIDs(of, id)
	if err != nil {
		return nil, err
	}
	var whyNone error
	for _, row := range of.Inventory.Resources {
		exists := row.UID != "" && row.State != v1alpha1.StateOrphaned
		// NodeOf knows no externalRef, so an object that is only read never counts.
		if !exists || !ids.Has(row.ID) || of.Program.NodeOf(row.ID, row.Key().GroupResource) == nil {
			continue
		}
		found, err := s.behind(ctx, Child{ComposedResource: row, Path: prefix + row.ID, Of: of}, rest)
		if apierrors.IsBadRequest(err) { // its siblings may have what is asked for
			whyNone = err
			continue
		}
		if err != nil {
			return nil, err
		}
		children = append(children, found...)
	}
	if len(children) == 0 {
		return nil, whyNone
	}
	return children, nil
}

// behind returns a child on a host, or the children of a nested instance.
func (s *search) behind(ctx context.Context, child Child, resource string) ([]Child, error) {
	switch {
	case child.Target == v1alpha1.TargetHost && resource == "":
		return []Child{child}, nil
	case !child.Nested:
		return nil, apierrors.NewBadRequest(fmt.Sprintf("resource %q is no nested instance", child.Path))
	case s.nested == maxNested:
		warning.AddWarning(ctx, "", fmt.Sprintf("only %d nested instances are searched", maxNested))
		return nil, nil
	}
	s.nested++
	nested, err := s.store.Nested(ctx, child.Of.Key, child.ComposedResource)
	if err != nil || nested == nil {
		return nil, err
	}
	if !engine.OwnedBy(nested.Object, child.Of.Object.GetUID(), child.Of.Key.Cluster) { // it was released, or taken by another parent
		return nil, nil
	}
	children, err := s.childrenOf(ctx, nested, child.Path+"/", resource)
	if apierrors.IsBadRequest(err) {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("in the nested instance %q, %v", child.ID, err))
	}
	return children, err
}
