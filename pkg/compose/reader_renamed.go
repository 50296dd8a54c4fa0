package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// A child with data may have got another name since the backup. No inventory lists it then. To create it under its old name would swap the
// instance's data for an empty child. The search takes a list, so it needs a sign, such as lost data or a namesake's child.

func mayHoldData(row v1alpha1.ComposedResource) bool {
	return !fate.IsLeaving(row) && row.HoldsData != v1alpha1.DataNone
}

// place is the same for all children of one kind in one namespace.
func place(key v1alpha1.ObjectKey) v1alpha1.ObjectKey {
	key.Name = ""
	return key
}

// withRenamed adds the newer children that lie beside data which may be outdated, and that the inventory lacks.
func (rd *reader) withRenamed(ctx context.Context, readings []reading) []reading {
	var renamed []reading
	searched := sets.New[v1alpha1.ObjectKey]()
	mayBeReplaced := slices.ContainsFunc(readings, rd.scope.request.showsSuccessor)
	for _, data := range readings {
		mayBeOutdated := data.isLost() || mayBeReplaced
		if !mayBeOutdated || !mayHoldData(data.row) || searched.Has(place(data.key)) {
			continue
		}
		found, err := rd.newerBeside(ctx, data.row)
		if err != nil && !plane.IsOutOfSight(err) { // a missing right must not keep the child from being created again
			return rd.asUnreadable(readings, err)
		}
		searched.Insert(place(data.key))
		renamed = append(renamed, found...)
	}
	return append(readings, renamed...)
}

// asUnreadable keeps a pass from writing data, and from removing the signs that the next search needs.
func (rd *reader) asUnreadable(readings []reading, err error) []reading {
	for i, r := range readings {
		if r.isLost() || mayHoldData(r.row) || rd.scope.request.showsSuccessor(r) {
			readings[i] = reading{key: r.key, gvr: r.gvr, row: r.row, err: err}
		}
	}
	return readings
}

// newerBeside lists the data in a row's place that was written for a later state of the instance, or for its successor.
func (rd *reader) newerBeside(ctx context.Context, row v1alpha1.ComposedResource) (found []reading, _ error) {
	at, err := rd.scope.plane(ctx, row.Target)
	if err != nil {
		return nil, err
	}
	// The instance may have been created again since the backup, so its UID is not selected.
	own := labels.SelectorFromSet(labels.Set{
		v1alpha1.LabelConsumerCluster: rd.scope.request.Consumer.String(), v1alpha1.LabelBlueprint: engine.BlueprintLabel(rd.scope.request.Program.Blueprint),
	})
	objects, err := at.List(ctx, rd.scope.request.version(row), row.Namespace, plane.ListOptions{Labels: own, Limit: rd.scope.request.Program.Limits.Of(budget.Children)})
	for _, object := range objects {
		key := row.Key()
		key.Name = object.GetName()
		// krop may not have seen the finalizer yet that shows the object's data.
		if rd.inventory.row(key) != nil || isTerminating(object) || fate.OfUnlisted(key, nil, object, false).Mark == v1alpha1.DataNone {
			continue
		}
		if writer := rd.successorOn(ctx, object, row); writer != "" || rd.scope.request.isOlderThan(object) {
			found = append(found, reading{key: key, object: object, writer: writer})
		}
	}
	return found, err
}

// successorOn returns the instance that has written an object, if that instance had taken the place of this one. row is what the
// search is for.
func (rd *reader) successorOn(ctx context.Context, object *unstructured.Unstructured, row v1alpha1.ComposedResource) types.UID {
	instance := rd.scope.request.Instance
	if row.UID != "" && object.GetCreationTimestamp().Time.Before(instance.GetCreationTimestamp().Time) {
		return "" // the row's child is newer
	}
	if writer := deletion.OtherWriterOf(object, instance, rd.scope.request.instanceKey(), v1alpha1.ComposedResource{}); writer != "" {
		return writer
	}
	// The successor of a nested instance can have another name, which the parent has chosen. A sibling would be stored.
	root := rootOf(instance)
	if row.UID == "" || root == "" || root != object.GetAnnotations()[v1alpha1.AnnotationRootInstance] {
		return ""
	}
	if writer, isBeside := rd.scope.request.writerBeside(object); isBeside && rd.scope.composer.stored().IsGone(ctx, rd.scope.request.instanceKey(), writer) {
		return writer.UID
	}
	return ""
}
