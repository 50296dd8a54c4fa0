package deletion

import (
	"context"
	"errors"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Child is an object with the instance that it belongs to.
type Child struct {
	v1alpha1.ObjectKey
	// Host is the instance's Host; empty for the administrator's host.
	Host                      string
	Instance                  v1alpha1.InstanceKey
	InstanceUID, NamespaceUID types.UID
}

// Place identifies an object among those of all instances.
type Place struct {
	// Workspace is empty on a host.
	Workspace logicalcluster.Name
	Host      v1alpha1.HostKey
	schema.GroupResource
	Namespace, Name string
}

// Place says where the child is.
func (c Child) Place() Place {
	at := Place{GroupResource: c.GroupResource, Namespace: c.Namespace, Name: c.Name}
	switch c.Target {
	case v1alpha1.TargetConsumer:
		at.Workspace = c.Instance.Cluster
	case v1alpha1.TargetProvider:
		at.Workspace = c.Instance.Export.Cluster
	default:
		at.Host = c.Instance.Export.Host(c.Host)
	}
	return at
}

// Containers are the places of the objects that would take the child along.
func (c Child) Containers() (places []Place) {
	for _, c.ObjectKey = range fate.Containers(c.ObjectKey) {
		places = append(places, c.Place())
	}
	return places
}

// Residence is the logical cluster that has to stay while the child does, as a place without an object. There is none on a host.
func (c Child) Residence() []Place {
	if at := c.Place(); at.Workspace != "" && fate.HoldsWorkspace(c.GroupResource) {
		return []Place{{Workspace: at.Workspace}}
	}
	return nil
}

// IsWorkspace says whether the child is a Workspace of kcp.
func (c Child) IsWorkspace() bool {
	return c.GroupResource == fate.Workspaces && c.Target != v1alpha1.TargetHost
}

// LeavesClaims is true for StatefulSets, and for what may make some: releases, and operators' objects with data. An empty mark counts as data.
func LeavesClaims(child v1alpha1.ObjectKey, data v1alpha1.DataMark) bool {
	isOfOperator := child.Target == v1alpha1.TargetHost && child.Namespace != "" && fate.IsCustom(child.Group) && data != v1alpha1.DataNone
	return isOfOperator || child.GroupResource == workloads.StatefulSets.GroupResource() || knownkinds.ReleaseOf(child.GroupResource) != nil
}

// ErrBeingSaved says that a container has data in it whose last step has not ended. It stays only if that fails.
var ErrBeingSaved = errors.New("contains data that a last step of another instance is saving")

// ErrNewOrphans says that the deletion of a container has to be decided again.
var ErrNewOrphans = errors.New("contains an orphan that krop has just found")

// Neighbours knows what a deletion means for objects that the instance's inventory doesn't list. Safe for concurrent use.
type Neighbours interface {
	// IsOccupied says whether a container has something in it that another instance keeps or protects, or has released.
	// It fails with ErrBeingSaved while that is open.
	IsOccupied(ctx context.Context, container Child) (bool, error)
	// RecordRelease tells the containers of a child that they have to stay. Call it before a child that stays leaves its inventory.
	RecordRelease(ctx context.Context, child Child) error
	// ReportRelease lists a child for its provider, if it holds data. Call it before the child is released, so that a crash loses nothing.
	ReportRelease(ctx context.Context, child Child, live *unstructured.Unstructured, data v1alpha1.DataMark) error
	// ReadContents asks the plane whether a container has released data in it. Call it before the container is deleted. It makes orphans
	// of the data that no instance lists, and then fails with ErrNewOrphans.
	ReadContents(ctx context.Context, container Child, at plane.Plane) (hasReleased bool, err error)
	// RecordClaims makes orphans of the claims that will outlive a child, if LeavesClaims holds for it. Call it before the child is deleted.
	RecordClaims(ctx context.Context, child Child, live *unstructured.Unstructured) error
	// LeftClaims returns the instances whose claims a new child would use.
	LeftClaims(statefulSet Child) []v1alpha1.OrphanInstance
	// SetsWithLeftClaims returns the deleted StatefulSets, releases and operators' objects of a child's instance, or of an earlier one of its name, whose claims
	// stay on the child's plane. Claims that go with their Namespace do not count.
	SetsWithLeftClaims(ctx context.Context, beside Child) ([]v1alpha1.ObjectKey, error)
	// HasOrphanedData says whether an earlier instance with the name of a child's has left data as an orphan on that child's plane.
	HasOrphanedData(beside Child) bool
	// Installed returns the workloads of a child that is a release; nil for any other. The instance gets a pass when they change.
	Installed(ctx context.Context, child Child, live *unstructured.Unstructured) *readiness.Installed
}

// NoNeighbours is for an instance that is alone.
type NoNeighbours struct{}

// IsOccupied implements Neighbours.
func (NoNeighbours) IsOccupied(context.Context, Child) (bool, error) { return false, nil }

// RecordRelease implements Neighbours.
func (NoNeighbours) RecordRelease(context.Context, Child) error { return nil }

// ReportRelease implements Neighbours.
func (NoNeighbours) ReportRelease(context.Context, Child, *unstructured.Unstructured, v1alpha1.DataMark) error {
	return nil
}

// ReadContents implements Neighbours.
func (NoNeighbours) ReadContents(context.Context, Child, plane.Plane) (bool, error) {
	return false, nil
}

// RecordClaims implements Neighbours.
func (NoNeighbours) RecordClaims(context.Context, Child, *unstructured.Unstructured) error {
	return nil
}

// LeftClaims implements Neighbours.
func (NoNeighbours) LeftClaims(Child) []v1alpha1.OrphanInstance { return nil }

// SetsWithLeftClaims implements Neighbours.
func (NoNeighbours) SetsWithLeftClaims(context.Context, Child) ([]v1alpha1.ObjectKey, error) {
	return nil, nil
}

// HasOrphanedData implements Neighbours.
func (NoNeighbours) HasOrphanedData(Child) bool { return false }

// Installed implements Neighbours.
func (NoNeighbours) Installed(context.Context, Child, *unstructured.Unstructured) *readiness.Installed {
	return nil
}
