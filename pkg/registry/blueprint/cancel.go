package blueprint

import (
	"context"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/registry"
)

// A deletion that waits has removed nothing, so a write can take it back. That write and the condition DeletionFinal exclude each
// other, on all replicas: both are conditional writes of the blueprint, and the write raises the generation that the condition is for.

const (
	deletionCancelled = "the deletion is cancelled: the blueprint and its instances stay"
	deletionIsFinal   = "the deletion can no longer be cancelled, and edits have no effect"
)

// cancelDeletion takes the deletion out of a write that removes the annotation wait-for-others. Applying the same file again must not
// do that: a GitOps tool would undo each deletion that somebody makes by hand.
func (w *write) cancelDeletion(ctx context.Context, object, old *unstructured.Unstructured, blueprint *v1alpha1.ResourceGraphDefinition) error {
	if blueprint.DeletionTimestamp == nil || !v1alpha1.WaitsForOthers(old) || v1alpha1.WaitsForOthers(object) {
		return nil
	}
	if isForced(blueprint) || w.Publisher.IsEnding(ctx, w.key.Cluster) {
		return nil
	}
	w.cancels = true
	blueprint.DeletionTimestamp, blueprint.Generation = nil, old.GetGeneration()+1
	object.SetDeletionTimestamp(nil)
	object.SetDeletionGracePeriodSeconds(nil)
	object.SetGeneration(blueprint.Generation)
	summarize(blueprint)
	return encodeStatus(object, blueprint)
}

// reportDeletion tells the writer what has become of a deletion. After a cancelled one, this replica takes new instances at once.
func (w *write) reportDeletion(ctx context.Context, stored *unstructured.Unstructured) {
	if !w.cancels && stored.GetDeletionTimestamp() == nil {
		return
	}
	blueprint, err := decode(stored)
	switch {
	case err != nil, engine.IgnoresEdits(stored):
		warning.AddWarning(ctx, "", deletionIsFinal)
	case !w.cancels:
		warning.AddWarning(ctx, "", "the blueprint is being deleted, and takes no new instances"+howToCancel(blueprint))
	case w.dryRun:
		warning.AddWarning(ctx, "", "this change cancels the deletion")
	default:
		warning.AddWarning(ctx, "", deletionCancelled)
		w.reconciler.openGate(blueprint)
		at := events.Place{Target: v1alpha1.TargetProvider, Export: v1alpha1.ExportKey{Cluster: w.key.Cluster}}
		w.reconciler.Events.Record(at, stored, events.Event{Reason: v1alpha1.ReasonDeletionCancelled, Message: deletionCancelled})
	}
}

// howToCancel ends a message about a deletion. It is empty if there is no way.
func howToCancel(blueprint *v1alpha1.ResourceGraphDefinition) string {
	switch {
	case isForced(blueprint), engine.IsWithdrawalFinal(blueprint, blueprint.Status.Conditions):
		return ""
	case v1alpha1.WaitsForOthers(blueprint):
		return ". To cancel the deletion, remove the annotation " + v1alpha1.AnnotationWaitForOthers
	default:
		return fmt.Sprintf(". To cancel the deletion, set the annotation %s=true, and remove it again", v1alpha1.AnnotationWaitForOthers)
	}
}

// hasUncheckedEdit says whether a deleted blueprint has a graph that may have passed no check. Earlier releases stored any edit of it.
func hasUncheckedEdit(blueprint *v1alpha1.ResourceGraphDefinition) bool {
	status := blueprint.Status
	return blueprint.DeletionTimestamp != nil && status.ObservedGeneration != blueprint.Generation &&
		status.ObservedSpecHash != engine.SpecHash(blueprint.Spec)
}

// lastChecked returns a stored blueprint with the graph of its newest revision if it has an unchecked edit, and otherwise nil.
func (w *write) lastChecked(ctx context.Context, old *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if old == nil || old.GetDeletionTimestamp() == nil {
		return nil, nil
	}
	before, err := decode(old)
	if err != nil || !hasUncheckedEdit(before) {
		return nil, err
	}
	revisions, err := w.Revisions.List(ctx, w.key)
	if err != nil {
		return nil, registry.Unavailable("the revisions can't be read now", err)
	}
	if len(revisions) > 0 {
		before.Spec = engine.WithGraph(before.Spec, history(revisions).newest().Graph)
	}
	content, err := runtime.DefaultUnstructuredConverter.ToUnstructured(before)
	return &unstructured.Unstructured{Object: content}, err
}
