package gc

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// The claims that a StatefulSet leaves keep the Secrets that it has read: a database on an old volume refuses a new password.

// SetsWithLeftClaims implements deletion.Neighbours.
func (n *neighbours) SetsWithLeftClaims(ctx context.Context, beside deletion.Child) ([]v1alpha1.ObjectKey, error) {
	byNamespace := map[string][]v1alpha1.ObjectKey{}
	for _, record := range n.controller.config.Orphans.Unlisted(beside.Instance.Export, beside.Instance.Cluster) {
		if record.Cause != v1alpha1.CauseStatefulSetDeleted || !isBeside(record, beside) {
			continue
		}
		isLeft, err := n.isLeft(ctx, record)
		if err != nil {
			return nil, err
		}
		if isLeft {
			byNamespace[record.Child.Namespace] = append(byNamespace[record.Child.Namespace], orphan.LeftBy(record))
		}
	}
	staying := sets.New[v1alpha1.ObjectKey]()
	for name, keys := range byNamespace {
		namespace := beside
		namespace.ObjectKey = v1alpha1.ObjectKey{Target: beside.Target, GroupResource: pass.Namespaces, Name: name}
		goes, err := n.isAboutToGo(ctx, namespace.Place())
		if err != nil {
			return nil, err
		}
		if !goes {
			staying.Insert(keys...)
		}
	}
	return staying.UnsortedList(), nil
}

// isBeside says whether an orphan is of an instance with the name of a child's, and on that child's plane.
func isBeside(record v1alpha1.OrphanSpec, child deletion.Child) bool {
	isOfName := record.Instance.Namespace == child.Instance.Namespace && record.Instance.Name == child.Instance.Name
	return isOfName && record.Child.Target == child.Target && record.Child.Host == child.Host
}

// HasOrphanedData implements deletion.Neighbours. What a move has left is older than the data that has moved on.
func (n *neighbours) HasOrphanedData(beside deletion.Child) bool {
	return slices.ContainsFunc(n.controller.config.Orphans.Unlisted(beside.Instance.Export, beside.Instance.Cluster), func(record v1alpha1.OrphanSpec) bool {
		isData := record.Kept == v1alpha1.KeptData || record.Kept == v1alpha1.KeptProtected
		return isData && record.Cause != v1alpha1.CauseInstanceMoved && isBeside(record, beside)
	})
}

// isLeft reads a claim that a release has made itself: most are deleted with it, and the sweep may not have forgotten them yet.
func (n *neighbours) isLeft(ctx context.Context, record v1alpha1.OrphanSpec) (bool, error) {
	if record.Child.StatefulSet != "" {
		return true, nil
	}
	c := candidateOfRecord(record)
	at, err := n.planeOf(ctx, c.located())
	if err != nil {
		return false, err
	}
	switch claim, err := at.Get(ctx, c.object); {
	case plane.IsGone(err):
		return false, nil
	case plane.IsOutOfSight(err):
		return true, nil
	case err != nil:
		return false, err
	default:
		return claim.GetDeletionTimestamp() == nil, nil
	}
}

// isAboutToGo says whether a container is the child of an instance that is going to delete it.
func (n *neighbours) isAboutToGo(ctx context.Context, container deletion.Place) (bool, error) {
	for _, key := range n.keysIn(n.owners, container, "") {
		owner, _, err := n.read(ctx, key)
		if err != nil {
			return false, err
		}
		if owner == nil {
			continue
		}
		for _, row := range inventory(owner) {
			child := childOf(key, owner, row.Key())
			if child.Place() == container && isToBeDeleted(owner, row) {
				isOccupied, err := n.IsOccupied(ctx, child)
				return !isOccupied, err
			}
		}
	}
	return false, nil
}

func isToBeDeleted(instance *unstructured.Unstructured, row v1alpha1.ComposedResource) bool {
	if instance.GetDeletionTimestamp() == nil {
		return row.State == v1alpha1.StateDeleting && !row.DeletionPolicy.Keeps()
	}
	return deletion.Decide(deletion.EndingOf(instance, composition(instance), false).OfRow(row)).Verdict == deletion.Delete
}
