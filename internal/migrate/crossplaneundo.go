package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func (m *crossplaneRun) surveyUndo(ctx context.Context, t *transfer) error {
	if t.File != "" {
		m.notes.add("Delete %s, and withdraw it from the consumer and from GitOps: applying it could create new, empty resources.", t.File)
	}
	return m.noteObstacle(t, m.checkUndo(ctx, t))
}

func (m *crossplaneRun) checkUndo(ctx context.Context, t *transfer) error {
	for _, owner := range t.Root.owners() {
		found, err := m.host.current(ctx, owner)
		if found != nil {
			err = checkNamesOnly(found.live, t.Root.Key, annotationMovedTo)
		}
		// The garbage collector would delete what names such an owner.
		if err != nil || t.Phase != phasePlanned && (found == nil || found.live.GetDeletionTimestamp() != nil) {
			return cmp.Or(err, blocked("%s was deleted, so it cannot get its resources back.", owner))
		}
	}
	if err := m.checkInstancesGone(ctx, t); err != nil {
		return err
	}
	for _, c := range t.Root.all() {
		if err := m.checkUnused(ctx, c); err != nil {
			return err
		}
	}
	return nil
}

// checkInstancesGone asks for a deletion only when none of the instances would delete a handed object.
func (m *crossplaneRun) checkInstancesGone(ctx context.Context, t *transfer) (request error) {
	for _, c := range t.Root.all() {
		live, _, err := m.get(ctx, c.Key, c.instanceAt())
		if err != nil && !apierrors.IsForbidden(err) && !apierrors.IsNotFound(err) { // the consumer may have left: then the marks decide
			return err
		}
		if err != nil || live == nil || !c.isSucceededBy(live) {
			continue
		}
		composition, err := engine.CompositionOf(live)
		if err != nil {
			return err
		}
		name := live.GetKind() + " " + qualified(c.Key.Namespace, c.Key.Name)
		for i := range composition.Resources {
			if row := &composition.Resources[i]; c.Handed[row.ProducedKey] != nil && !row.DeletionPolicy.Keeps() {
				return blocked("Do not delete the instance %s yet: %s would go with it. Set deletionPolicy: Orphan on the resource %s of its blueprint.",
					name, c.Handed[row.ProducedKey], row.ID)
			}
		}
		request = cmp.Or(request, blocked("The consumer in workspace %s has to delete the instance %s. Its resources will stay.", c.Key.Cluster, name))
	}
	return request
}

func (m *crossplaneRun) checkUnused(ctx context.Context, c *oldComposite) error {
	for _, o := range c.Handed {
		found, err := m.host.current(ctx, o)
		if found != nil {
			err = c.checkUnmarked(found.live)
		} else if err == nil {
			m.changes.add("%s no longer exists. Crossplane may create it again.", o)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (c *oldComposite) checkUnmarked(live *unstructured.Unstructured) error {
	if engine.Marked(live) {
		return blocked("%s %s is still the child of an instance.", live.GetKind(), live.GetName())
	}
	return checkNotOthers(live, c.Key)
}

func (m *crossplaneRun) undoAll(ctx context.Context) error { return m.forEach(ctx, m.undo) }

func (m *crossplaneRun) undo(ctx context.Context, t *transfer) error {
	var steps []step
	if t.Phase != phasePlanned {
		t.Phase = phaseUndoing
		steps = append(steps, t.step("return the resources to", m.giveBack))
	}
	if err := m.save(); err != nil {
		return err
	}
	return m.runInOrder(ctx, append(steps, t.step("resume", m.resume), t.step("end the reservation for", m.forget))...)
}

// giveBack restores finalizers first, so that no owner goes meanwhile.
func (m *crossplaneRun) giveBack(ctx context.Context, t *transfer) error {
	for _, owner := range t.Root.owners() {
		if err := m.host.edit(ctx, owner, func(live *unstructured.Unstructured) error {
			for _, name := range owner.Metadata.Finalizers {
				if isCrossplanesFinalizer(name) && !slices.Contains(live.GetFinalizers(), name) {
					live.SetFinalizers(append(live.GetFinalizers(), name))
				}
			}
			return nil
		}); err != nil {
			return fmt.Errorf("%s: %w", owner, err)
		}
	}
	if err := m.checkUndo(ctx, t); err != nil {
		return err
	}
	for _, c := range t.Root.all() {
		for _, o := range c.dependents() {
			if err := m.host.edit(ctx, o, func(live *unstructured.Unstructured) error { return c.restore(o, live) }); err != nil {
				return fmt.Errorf("%s: %w", o, err)
			}
		}
	}
	return nil
}

func (c *oldComposite) restore(o *original, live *unstructured.Unstructured) error {
	if err := c.checkUnmarked(live); err != nil {
		return err
	}
	*live = *engine.Unmarked(live, "")
	if !slices.ContainsFunc(live.GetOwnerReferences(), c.ownsDependents) {
		removed := slices.DeleteFunc(slices.Clone(o.Metadata.OwnerReferences), func(owner metav1.OwnerReference) bool { return !c.ownsDependents(owner) })
		live.SetOwnerReferences(append(removed, live.GetOwnerReferences()...))
	}
	live.SetManagedFields(o.withOldManager(live.GetManagedFields()))
	if root, had := o.Metadata.Labels[v1alpha1.LabelComposite]; had {
		live.SetLabels(labels.Merge(live.GetLabels(), labels.Set{v1alpha1.LabelComposite: root}))
	}
	return nil
}

// withOldManager gives krop's fields to Crossplane, whose next apply then removes those that its Composition lacks.
func (o *original) withOldManager(entries []metav1.ManagedFieldsEntry) []metav1.ManagedFieldsEntry {
	isKrop := func(entry metav1.ManagedFieldsEntry) bool { return v1alpha1.InstanceOfManager(entry.Manager) != "" }
	isOld := func(entry metav1.ManagedFieldsEntry) bool {
		return strings.HasPrefix(entry.Manager, composedManagerPrefix)
	}
	old := slices.IndexFunc(o.Metadata.ManagedFields, isOld)
	applied := slices.IndexFunc(entries, func(entry metav1.ManagedFieldsEntry) bool {
		return isKrop(entry) && entry.Operation == metav1.ManagedFieldsOperationApply
	})
	if old >= 0 && applied >= 0 {
		entry := entries[applied]
		entry.Manager = o.Metadata.ManagedFields[old].Manager
		entries = append(slices.DeleteFunc(entries, isOld), entry)
	}
	return slices.DeleteFunc(entries, isKrop)
}

func (m *crossplaneRun) resume(ctx context.Context, t *transfer) error {
	if err := m.host.removePolicy(ctx, t.guardName()); err != nil {
		return err
	}
	for _, owner := range slices.Backward(t.Root.owners()) {
		if err := m.host.edit(ctx, owner, func(live *unstructured.Unstructured) error {
			if live.GetAnnotations()[annotationMovedTo] != "" && !owner.wasPaused() {
				removeAnnotation(live, annotationPaused)
			}
			removeAnnotation(live, annotationMovedTo)
			return nil
		}); err != nil {
			return fmt.Errorf("%s: %w", owner, err)
		}
	}
	return nil
}

// forget removes a transfer and its records. It leaves those of other composites.
func (m *crossplaneRun) forget(ctx context.Context, t *transfer) error {
	for _, c := range slices.Backward(t.Root.all()) {
		record, err := m.readRecord(ctx, c)
		if record != nil {
			err = remove(ctx, m.records(), record.GetName(), withUID(record))
		}
		if _, isOthers := errors.AsType[obstacle](err); err != nil && !isOthers {
			return err
		}
	}
	m.saved.Transfers = slices.DeleteFunc(m.saved.Transfers, func(other *transfer) bool { return other == t })
	return m.save()
}
