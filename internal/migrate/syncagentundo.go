package migrate

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// surveyUndo blocks while an instance has one of the objects. It gives up the orders whose objects are gone.
func (m *agentRun) surveyUndo(ctx context.Context) error {
	if len(m.saved.Orders) == 0 {
		return fmt.Errorf("%s has no objects to give back: name another file by --file", m.File)
	}
	var kept []*order
	for _, o := range m.saved.Orders {
		o.workspace = m.saved.nameOf(o.Key.Cluster)
		if o.Main == "" {
			m.notes.add("%s had no object on the host, and is not given back.", o)
			continue
		}
		main := o.Handed[o.Main]
		switch found, err := m.host.find(ctx, main.gvk(), main.Namespace, main.Name); {
		case err != nil:
			return fmt.Errorf("%s: %w", o, err)
		case found == nil:
			m.changes.add("%s is given up, since its %s was deleted on the host.", o, main)
			continue
		case engine.Marked(found.live):
			advice, err := m.whatEndsInstance(ctx, o)
			if err != nil {
				return fmt.Errorf("%s: %w", o, err)
			}
			m.blockers.add("%s: %s", o, advice)
		}
		kept = append(kept, o)
	}
	m.saved.Orders = kept
	return nil
}

// whatEndsInstance asks for a deletion only when each object itself says that it would stay. --cascade=orphan keeps nothing on a host.
func (m *agentRun) whatEndsInstance(ctx context.Context, o *order) (string, error) {
	for _, id := range slices.Backward(o.copiesFirst()) {
		handed := o.Handed[id]
		child, err := m.host.find(ctx, handed.gvk(), handed.Namespace, handed.Name)
		if err != nil {
			return "", err
		}
		if child != nil && engine.Marked(child.live) && deletion.OfChild(child.live).Policy != v1alpha1.DeletionOrphan {
			return fmt.Sprintf("Do not delete the instance yet: %s would go with it. Set deletionPolicy: Orphan on the blueprint's resources on the host.", child), nil
		}
	}
	return fmt.Sprintf("Its consumer has to delete the instance. %s will stay.", o.Handed[o.Main]), nil
}

func (m *agentRun) hasOldBinding(o *order) bool { return m.old.bindings[o.Key.Cluster].Bound }

func (m *agentRun) plannedUndo() (plan lines) {
	plan.add("Delete the ValidatingAdmissionPolicy %s.", m.saved.guardName())
	for _, o := range m.saved.Orders {
		plan.add("Give %s back to api-syncagent.", o)
		if m.hasOldBinding(o) {
			plan.addCommand("create the consumer's object from " + m.File + ", unless it exists")
		}
	}
	return plan
}

func (m *agentRun) undo(ctx context.Context) error {
	for _, o := range m.saved.Orders {
		o.Phase = phaseUndoing
	}
	if err := m.save(); err != nil {
		return err
	}
	return m.runPhases(ctx,
		[]step{{"delete the admission policy", func(ctx context.Context) error { return m.host.removePolicy(ctx, m.saved.guardName()) }}},
		m.stepsFor("return the objects of", func(*order) bool { return true }, m.giveBack),
		m.stepsFor("restore", m.hasOldBinding, m.restore))
}

// giveBack leaves the record, so that krop rejects the instance until its consumer has left.
func (m *agentRun) giveBack(ctx context.Context, o *order) error {
	for id, handed := range o.Handed {
		found, err := m.host.find(ctx, handed.gvk(), handed.Namespace, handed.Name)
		if found != nil {
			err = m.host.edit(ctx, found.original, func(live *unstructured.Unstructured) error { return o.returnToAgent(id, live) })
		}
		if err != nil {
			return fmt.Errorf("%s: %w", handed, err)
		}
	}
	return nil
}

func (o *order) returnToAgent(id string, live *unstructured.Unstructured) error {
	if engine.Marked(live) {
		return blocked("It is still the child of an instance.")
	}
	if err := checkNotOthers(live, o.Key); err != nil {
		return err
	}
	*live = *engine.Unmarked(live, "")
	if id != o.Main {
		return nil
	}
	live.SetManagedFields(slices.DeleteFunc(live.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool {
		return v1alpha1.InstanceOfManager(entry.Manager) != ""
	}))
	return unstructured.SetNestedField(live.Object, o.Key.Cluster.String(), "metadata", "labels", agentCluster)
}

// restore gives the object the agent's finalizer, so that no deletion goes unseen while the agent is stopped.
func (m *agentRun) restore(ctx context.Context, o *order) error {
	live, objects, err := m.get(ctx, m.saved.throughOld(o), o.at())
	switch {
	case err != nil:
	case live == nil:
		live = successorOf(o.Object)
		live.SetFinalizers(append(live.GetFinalizers(), agentFinalizer))
		_, err = objects.Create(ctx, live, metav1.CreateOptions{FieldManager: fieldManager})
	case !slices.Contains(live.GetFinalizers(), agentFinalizer) && live.GetDeletionTimestamp() == nil:
		live.SetFinalizers(append(live.GetFinalizers(), agentFinalizer))
		_, err = objects.Update(ctx, live, metav1.UpdateOptions{FieldManager: fieldManager})
	}
	if err != nil {
		return err
	}
	if err := m.records().Delete(ctx, composite.HandoverName(o.Key.String()), metav1.DeleteOptions{}); err != nil && !apierrors.IsNotFound(err) {
		return err
	}
	m.saved.Orders = slices.DeleteFunc(slices.Clone(m.saved.Orders), func(other *order) bool { return other == o })
	return m.save()
}

func (m *agentRun) resultOfUndo() string {
	var awaited lines
	for _, o := range m.saved.Orders {
		awaited.addOnce(o.workspace)
	}
	if len(awaited) == 0 {
		return "api-syncagent has its objects again. Start it."
	}
	m.say("")
	m.section("These workspaces have to delete krop's bindings, and bind "+m.saved.Export.Name+" again", awaited)
	return "When they have done that, run the command again to create their objects."
}
