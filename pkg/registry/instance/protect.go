package instance

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/registry"
)

// checkDeletable rejects the deletion of an instance that is protected or used, or has such a child, and names all reasons. If its
// namespace is being deleted, nothing in it can be protected or paused: otherwise the namespace would stay for ever. An instance that
// waits for others can be deleted while instances use it: the controller keeps its children until then. isNamed is false
// for the deletion of a collection, which is how kcp empties a namespace.
func (r *REST) checkDeletable(ctx context.Context, instance *unstructured.Unstructured, isNamed bool) error {
	budget.ReleaseCPUSlot(ctx) // from here on, the request waits for storage and planes
	key := registry.KeyOf(r.programs.Current().Export, instance)
	if err := r.checkNotDefault(ctx, key, instance); err != nil {
		return err
	}
	if !isNamed && instance.GetDeletionTimestamp() == nil {
		// A parent stores a safeguard before it marks its children, and krop may have crashed in between.
		ancestors, err := protection.Ancestors(ctx, relations{r.config}, key, instance)
		if err != nil {
			return registry.Unavailable("who uses the instance can't be read now", err)
		}
		for _, ancestor := range ancestors {
			fate.InheritSafeguards(instance, ancestor)
		}
	}
	reasons, err := protection.Obstacles(ctx, relations{r.config}, key, instance)
	if err != nil {
		return registry.Unavailable("who uses the instance can't be read now", err)
	}
	paused := r.whyPaused(instance)
	if len(reasons) == 0 && paused == "" {
		return r.endSafeguards(ctx, instance, isNamed)
	}
	isEnding, withData, err := protection.IsEnding(ctx, relations{r.config}, key, instance)
	if err != nil {
		return registry.Unavailable("who uses the instance can't be read now", err)
	}
	if withData {
		fate.GoWithData(instance)
	}
	if isEnding {
		v1alpha1.Resume(instance)
		return nil
	}
	if paused != "" {
		addWarnings(ctx, paused+engine.LeftAsItIs)
	}
	if err := r.rejectOrWait(ctx, instance, reasons); err != nil {
		return err
	}
	return r.endSafeguards(ctx, instance, isNamed)
}

// endSafeguards lets the data go with an instance that somebody has named. A second request does not change what the first has decided.
func (r *REST) endSafeguards(ctx context.Context, instance *unstructured.Unstructured, isNamed bool) error {
	if !isNamed || instance.GetDeletionTimestamp() != nil {
		return nil
	}
	before := instance.DeepCopy()
	fate.EndInheritedSafeguards(instance)
	if !fate.ChangesPolicy(before, instance) {
		return nil
	}
	choice, err := r.programs.For(ctx, instance, false)
	if err != nil {
		return registry.Unavailable("the instance's revision can't be loaded now", err)
	}
	return choice.Program.ChooseDataPolicy(instance)
}

// warnOfRevision tells the write that ends a protection what that has kept away.
func warnOfRevision(ctx context.Context, instance, old *unstructured.Unstructured) {
	if old == nil || !v1alpha1.IsProtected(old) || v1alpha1.IsProtected(instance) {
		return
	}
	if composition, _ := engine.CompositionOf(old); composition.Rejected != nil { // krop has written it
		addWarnings(ctx, fmt.Sprintf("without the protection, the instance may get revision %d, which it has skipped: %s", composition.Rejected.Revision, composition.Rejected.Message))
	}
}

// warnOfUnprotected tells the write that sets a protection which data it can't cover.
func warnOfUnprotected(ctx context.Context, program *engine.Program, instance, old *unstructured.Unstructured) {
	if !v1alpha1.IsProtected(instance) || (old != nil && v1alpha1.IsProtected(old)) {
		return
	}
	var inside []string
	composition, _ := engine.CompositionOf(instance) // krop has written it
	for _, row := range composition.Resources {
		node := program.NodeOf(row.ID, row.Key().GroupResource)
		isNested := row.Nested || (node != nil && node.Origin != v1alpha1.ExportKey{}) // the row only knows it once the child is written
		isData := row.Name != "" && row.HoldsData != v1alpha1.DataNone && !isNested
		if isData && row.Target == v1alpha1.TargetConsumer && row.Namespace != "" {
			inside = append(inside, engine.Describe(row))
		}
	}
	if len(inside) > 0 {
		addWarnings(ctx, "the protection does not keep data whose namespace in this workspace is deleted: "+engine.Truncated(strings.Join(inside, ", ")))
	}
}

func (r *REST) rejectOrWait(ctx context.Context, instance *unstructured.Unstructured, reasons []protection.Obstacle) error {
	if len(reasons) == 0 {
		return nil
	}
	texts, canWait := make([]string, 0, len(reasons)), true
	for _, reason := range reasons {
		texts, canWait = append(texts, reason.Text), canWait && reason.IsUse
	}
	message := engine.Truncated(strings.Join(texts, "; "))
	if canWait && v1alpha1.WaitsForOthers(instance) {
		addWarnings(ctx, "the deletion waits: "+message)
		return nil
	}
	rejected := apierrors.NewConflict(r.DefaultQualifiedResource, instance.GetName(), errors.New("it can't be deleted: "+message))
	if status := &rejected.ErrStatus; canWait {
		status.Message += v1alpha1.WaitForOthersHint
		status.Details.Causes = []metav1.StatusCause{{Type: v1alpha1.CauseTypeCanWait, Message: message}}
		status.Details.Causes = append(status.Details.Causes, relations{r.config}.causesForAgent(ctx, instance, reasons)...)
	}
	return rejected
}

// relations implements protection.Relations.
type relations struct{ config *Builder }

func (r relations) Nested(ctx context.Context, export v1alpha1.ExportKey, parent *unstructured.Unstructured) ([]protection.Nested, error) {
	if r.config.Catalog == nil {
		return nil, nil
	}
	return protection.NestedIn(ctx, r.config.Catalog.Instances(), export, parent)
}

func (r relations) Users(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]protection.User, error) {
	return r.config.Uses.Find(ctx, export, used)
}

func (r relations) IsNamespaceEnding(ctx context.Context, key v1alpha1.InstanceKey) bool {
	return r.config.Namespaces.IsEnding(ctx, key)
}

// warnOfSwitches warns of annotations that look as if they switched something on, and don't.
func warnOfSwitches(ctx context.Context, instance *unstructured.Unstructured) {
	for _, key := range []string{v1alpha1.AnnotationProtected, v1alpha1.AnnotationPaused, v1alpha1.AnnotationWaitForOthers} {
		if value, set := instance.GetAnnotations()[key]; set && value != "true" && value != "false" {
			addWarnings(ctx, fmt.Sprintf(`the annotation %s has no effect unless its value is "true"`, key))
		}
	}
}

// markTimeout bounds how long an update of annotations waits for planes before it is stored.
const markTimeout = 5 * time.Second

// changesMarks says whether the children have to note an update at once. The end of a pause needs no note: a restore to before it only
// pauses the instance again.
func changesMarks(old, updated *unstructured.Unstructured) bool {
	beginsPause := v1alpha1.PausedBy(old) == "" && v1alpha1.PausedBy(updated) != ""
	return beginsPause || compose.ChangesMarks(old, updated)
}

// countMarks counts a new pause, protection or data policy as a change. It doesn't if that could hide a restore, which the controller then finds.
func (w *write) countMarks(ctx context.Context, instance, old *unstructured.Unstructured) error {
	if !w.newMarks {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, markTimeout)
	defer cancel()
	request := w.request
	request.Instance = old
	if !w.config.Composer.IsCurrent(ctx, request) {
		return nil
	}
	return deletion.SetCounter(instance, deletion.CounterOf(old)+1)
}

// markChildren passes a new pause, protection or data policy on to the children before the answer: the binding may be deleted next.
func (w *write) markChildren(ctx context.Context, stored *unstructured.Unstructured) {
	if !w.newMarks {
		return
	}
	marking, cancel := w.within(ctx, w.config.Timeout)
	defer cancel()
	w.request.Instance = stored
	if err := w.config.Composer.Mark(marking, w.request); err != nil {
		addWarnings(ctx, fmt.Sprintf("stored, but not all children could be written yet; krop will retry: %v", err))
	}
}
