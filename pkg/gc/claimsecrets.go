package gc

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

// The claims that a StatefulSet leaves keep the Secrets that it has read: a database on an old volume refuses a new password.

// SetsWithLeftClaims implements deletion.Neighbours.
func (n *neighbours) SetsWithLeftClaims(ctx context.Context, beside deletion.Child) ([]v1alpha1.ObjectKey, error) {
	byNamespace := map[string][]v1alpha1.ObjectKey{}
	for _, record := range n.controller.config.Orphans.Unlisted(beside.Instance.Export, beside.Instance.Cluster) {
		isOfName := record.Instance.Namespace == beside.Instance.Namespace && record.Instance.Name == beside.Instance.Name
		isOnPlane := record.Child.Target == beside.Target && record.Child.Host == beside.Host
		if record.Cause == v1alpha1.CauseStatefulSetDeleted && isOfName && isOnPlane {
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
