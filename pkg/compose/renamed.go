package compose

import (
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/deletion/fate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// A child with data may have got another name since the backup. The restored inventory then lists no newer child, only one that is gone.
// To create that again would swap the instance's data for an empty child.

// mayBeLostData says whether a child is gone that may have held data.
func (r reading) mayBeLostData() bool {
	mayHoldData := r.row.HoldsData != v1alpha1.DataNone || fate.IsUndeclared(r.row)
	return plane.IsGone(r.err) && mayHoldData && r.row.UID != "" && !fate.IsLeaving(r.row)
}

// place is the same for all children of one kind in one namespace.
func place(key v1alpha1.ObjectKey) v1alpha1.ObjectKey {
	key.Name = ""
	return key
}

// withRenamed adds the newer children that lie beside lost data, and that the inventory lacks. It lists nothing unless data is lost.
func (w *work) withRenamed(ctx context.Context, readings []reading) []reading {
	var renamed []reading
	searched := sets.New[v1alpha1.ObjectKey]()
	for i, lost := range readings {
		if !lost.mayBeLostData() || searched.Has(place(lost.key)) {
			continue
		}
		found, err := w.newerBeside(ctx, lost)
		if plane.IsTransient(err) { // a lasting error must not keep the child from being created again
			readings[i].err = err
			continue
		}
		searched.Insert(place(lost.key))
		renamed = append(renamed, found...)
	}
	return append(readings, renamed...)
}

func (w *work) newerBeside(ctx context.Context, lost reading) (found []reading, _ error) {
	at, err := w.plane(ctx, lost.key.Target)
	if err != nil {
		return nil, err
	}
	// The instance may have been created again since the backup, so its UID is not selected.
	own := labels.SelectorFromSet(labels.Set{
		v1alpha1.LabelConsumerCluster: w.request.Consumer.String(), v1alpha1.LabelBlueprint: engine.BlueprintLabel(w.request.Program.Blueprint),
	})
	objects, err := at.List(ctx, lost.gvr, lost.key.Namespace, own, w.request.Program.Limits.Of(budget.Children))
	for _, object := range objects {
		key := lost.key
		key.Name = object.GetName()
		if w.request.isNewerData(object) && w.row(key) == nil {
			found = append(found, reading{key: key, gvr: lost.gvr, object: object})
		}
	}
	return found, err
}

// isNewerData says whether an object holds data of a later state of the instance, or of a later instance of its name.
func (r Request) isNewerData(object *unstructured.Unstructured) bool {
	if isTerminating(object) || fate.Marked(object).Mark == v1alpha1.DataNone {
		return false
	}
	if r.isOlderThan(object) {
		return true
	}
	isEarlier := object.GetCreationTimestamp().Time.Before(r.Instance.GetCreationTimestamp().Time)
	return !isEarlier && r.otherWriterOf(object, v1alpha1.ComposedResource{}) != ""
}

// abandonsRenamed says whether the plan would create a child, and leave out newer data beside it.
func (w *work) abandonsRenamed(key v1alpha1.ObjectKey, planned map[v1alpha1.ObjectKey]*attempt) bool {
	isLost := func(r reading) bool { return r.key == key && r.mayBeLostData() }
	isLeftOut := func(r reading) bool { return r.row.Name == "" && place(r.key) == place(key) && planned[r.key] == nil }
	return planned[key] != nil && slices.ContainsFunc(w.readings, isLost) && slices.ContainsFunc(w.readings, isLeftOut)
}
