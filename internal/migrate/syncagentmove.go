package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// stepsFor has one for each order that passes the test.
func (m *agentRun) stepsFor(verb string, test func(*order) bool, do func(context.Context, *order) error) (steps []step) {
	for _, o := range m.saved.Orders {
		if !test(o) {
			continue
		}
		steps = append(steps, step{verb + " " + o.String(), func(ctx context.Context) error {
			err := do(ctx, o)
			if _, is := errors.AsType[obstacle](err); is {
				return finalError{err}
			}
			return err
		}})
	}
	return steps
}

func isPlanned(o *order) bool { return o.Phase == phasePlanned }

// move does all that needs the old bindings before it removes the finalizers, which hold those. It releases nothing on the host before
// the agent has shown that it is stopped.
func (m *agentRun) move(ctx context.Context) error {
	var stopping, guarding []step
	if len(m.old.bindings) > 0 {
		stopping = []step{{"check that api-syncagent is stopped", m.checkStayFree}}
	}
	if m.saved.has(phasePlanned) {
		guarding = []step{{"keep api-syncagent from taking objects back", m.guard}}
	}
	err := m.runPhases(ctx,
		m.stepsFor("reserve the instance for", isPlanned, m.reserve),
		m.stepsFor("remove api-syncagent's finalizer from", isHeld, m.free),
		stopping, guarding,
		m.stepsFor("release the objects of", isPlanned, m.release))
	if err := errors.Join(err, m.save()); err != nil {
		return err
	}
	canArrive := func(o *order) bool { return o.Phase == phaseReleased && m.hasRebound(o) }
	return m.run(ctx, m.stepsFor("create the instance for", canArrive, m.create)...)
}

// reserve makes krop reject the instance until its objects are released, and lets it take the copies in its workspace.
func (m *agentRun) reserve(ctx context.Context, o *order) error {
	if err := m.writeRecord(ctx, o); err != nil || o.present == nil {
		return err
	}
	for _, at := range o.Copies {
		live, objects, err := m.get(ctx, m.saved.throughOld(o), at)
		if err == nil && live != nil && !engine.Marked(live) && live.GetAnnotations()[v1alpha1.AnnotationReleasedBy] == "" {
			v1alpha1.Annotate(live, v1alpha1.AnnotationReleasedBy, o.Key.String())
			_, err = objects.Update(ctx, live, metav1.UpdateOptions{FieldManager: fieldManager})
		}
		if apierrors.IsForbidden(err) { // one consumer's claims must not hold up the others
			m.say("Warning: %s of %s cannot be handed over. Its consumer has to delete it before krop can write the copy.", at, o)
		} else if err != nil {
			return fmt.Errorf("%s: %w", at, err)
		}
	}
	return nil
}

func (m *agentRun) writeRecord(ctx context.Context, o *order) error {
	if o.Handover == nil {
		return nil
	}
	wanted, err := o.Handover.Secret()
	if err != nil {
		return finalError{err}
	}
	live, err := m.records().Get(ctx, wanted.GetName(), metav1.GetOptions{})
	switch {
	case apierrors.IsNotFound(err):
		_, err = m.records().Create(ctx, wanted, metav1.CreateOptions{FieldManager: fieldManager})
	case err == nil && !equality.Semantic.DeepEqual(live.Object["data"], wanted.Object["data"]):
		live.Object["data"] = wanted.Object["data"]
		_, err = m.records().Update(ctx, live, metav1.UpdateOptions{FieldManager: fieldManager})
	}
	return err
}

// release hides the objects from the agent, and names the instance that may take them. The operator's object comes last, since krop
// admits the instance from then on.
func (m *agentRun) release(ctx context.Context, o *order) error {
	for _, id := range o.copiesFirst() {
		handed := o.Handed[id]
		if err := m.host.edit(ctx, handed, func(live *unstructured.Unstructured) error {
			err := checkNotOthers(live, o.Key)
			unstructured.RemoveNestedField(live.Object, "metadata", "labels", agentCluster)
			if !engine.Marked(live) {
				v1alpha1.Annotate(live, v1alpha1.AnnotationReleasedBy, o.Key.String())
			}
			return err
		}); err != nil {
			return fmt.Errorf("%s: %w", handed, err)
		}
	}
	if err := m.checkGuarded(ctx, o); err != nil {
		return err
	}
	o.Phase = phaseReleased
	return nil
}

func (o *order) copiesFirst() (ids []string) {
	for id := range o.Handed {
		if id != o.Main {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	if o.Main != "" {
		ids = append(ids, o.Main)
	}
	return ids
}

// create accepts an instance that the consumer has applied meanwhile.
func (m *agentRun) create(ctx context.Context, o *order) error {
	live, instances, err := m.get(ctx, o.Key, o.at())
	if err == nil && live == nil {
		live, err = m.createChecked(ctx, o, instances)
	}
	switch {
	case err != nil:
		return err
	case !o.isSucceededBy(live):
		return blocked("Its consumer has an instance of this name that has not taken %s. Have that instance deleted.", o.Handed[o.Main])
	}
	old := o.Instance.DeepCopy()
	old.SetManagedFields(o.Object.GetManagedFields())
	if err := cmp.Or(restoreManagers(ctx, instances, old), m.checkTaken(ctx, o, live)); err != nil {
		return err
	}
	o.Phase = phaseArrived
	return m.save()
}

// createChecked asks by a dry run whether krop finds the running objects.
func (m *agentRun) createChecked(ctx context.Context, o *order, instances dynamic.ResourceInterface) (*unstructured.Unstructured, error) {
	answer, err := instances.Create(ctx, o.Instance, metav1.CreateOptions{DryRun: dryRun})
	switch {
	case err != nil:
		return nil, err
	case !isOfKrop(answer):
		return nil, errNotRouted
	case !o.isSucceededBy(answer):
		return nil, errNotFound
	}
	return instances.Create(ctx, o.Instance, metav1.CreateOptions{FieldManager: fieldManager})
}

func (o *order) isSucceededBy(instance *unstructured.Unstructured) bool {
	moved := composite.Moved(instance)
	return o.Handover == nil || (moved != nil && moved.Namespace == o.Handover.Composite.Namespace && moved.Name == o.Handover.Composite.Name)
}

func (m *agentRun) checkTaken(ctx context.Context, o *order, instance metav1.Object) error {
	if o.Main == "" {
		return nil
	}
	main := o.Handed[o.Main]
	found, err := m.host.find(ctx, main.gvk(), main.Namespace, main.Name)
	if err == nil && (found == nil || !engine.OwnedBy(found.live, instance.GetUID(), o.Key.Cluster)) {
		return fmt.Errorf("it has not taken %s: see krop why", main)
	}
	return err
}
