package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

var dryRun = []string{metav1.DryRunAll}

// survey finds what is in the way of a transfer, and how far it has come. It writes nothing.
func (m *crossplaneRun) survey(ctx context.Context, t *transfer) error {
	return m.noteObstacle(t, m.check(ctx, t))
}

func (m *crossplaneRun) noteObstacle(t *transfer, err error) error {
	if found, is := errors.AsType[obstacle](err); is {
		m.blockers.add("%s: %s", t, found)
		return nil
	}
	return err
}

func (m *crossplaneRun) check(ctx context.Context, t *transfer) error {
	if t.Phase == phaseUndoing {
		return blocked("It is on its way back to Crossplane. Finish that with --undo.")
	}
	o, err := m.offerFor(ctx, t.Source.gvk().GroupKind())
	if err != nil {
		return err
	}
	key, err := m.keyFor(t, o)
	if err != nil || t.Phase == phaseArrived {
		return err
	}
	if t.Phase == phasePlanned {
		if err := m.read(ctx, t, o, key); err != nil {
			return err
		}
		if err := m.checkRights(ctx, t); err != nil {
			return err
		}
	}
	for _, c := range t.Root.all() {
		if err := cmp.Or(m.checkUnique(t, c), m.checkInstance(ctx, t, c)); err != nil {
			return err
		}
	}
	if t.Phase == phaseReleased {
		if err := m.checkArrived(ctx, t); err != nil {
			m.notes.add("%s: %v.", t, err)
		}
	}
	return nil
}

// keyFor is the key of the instance that the user asks for, or has asked for in an earlier run.
func (m *crossplaneRun) keyFor(t *transfer, o *offer) (key v1alpha1.InstanceKey, err error) {
	if m.To == "" {
		if t.Phase != phaseArrived {
			_, err = o.consumer(t.Root.Key.Cluster.String())
		}
		return t.Root.Key, err
	}
	key = v1alpha1.InstanceKey{Export: o.Export, Name: t.Source.Name}
	if o.served.Namespaced() {
		key.Namespace = cmp.Or(m.ToNamespace, m.Namespace)
	}
	if key.Cluster, err = o.consumer(m.To); err == nil && t.Root != nil && t.Root.Key != key {
		err = blocked("It is already handed to the instance %s. Go back with --undo first.", describeKey(t.Root.Key.String()))
	}
	return key, err
}

func (m *crossplaneRun) checkUnique(t *transfer, c *oldComposite) error {
	for _, other := range m.chosen {
		if other != t && other.Root != nil && slices.ContainsFunc(other.Root.all(), func(each *oldComposite) bool { return each.Key == c.Key }) {
			return blocked("%s goes to the same instance. Choose another --to-namespace.", other)
		}
	}
	return nil
}

// checkRights tries the writes on the host, so that no transfer stops halfway for lack of a right.
func (m *crossplaneRun) checkRights(ctx context.Context, t *transfer) error {
	objects := t.Root.owners()
	for _, c := range t.Root.all() {
		objects = append(objects, c.dependents()...)
	}
	for _, o := range objects {
		found, err := m.host.current(ctx, o)
		if found != nil {
			_, err = m.host.at(found.location).Update(ctx, found.live, metav1.UpdateOptions{DryRun: dryRun})
		}
		if err != nil && !apierrors.IsConflict(err) {
			return blocked("%s cannot be updated: %v", o, err)
		}
	}
	if err := m.host.createGuard(ctx, t, dryRun); err != nil {
		return blocked("The admission policy that keeps it paused cannot be created: %v", err)
	}
	runs, err := m.host.runsCrossplane(ctx)
	if err == nil && !runs {
		m.notes.addOnce("No running Crossplane was found on the host, so nothing waits for it to pause. If it does run, stop it first.")
	}
	return err
}

func (m *crossplaneRun) checkInstance(ctx context.Context, t *transfer, c *oldComposite) error {
	record, err := m.readRecord(ctx, c)
	if err != nil {
		return err
	}
	live, instances, err := m.get(ctx, c.Key, c.instanceAt())
	switch {
	case err != nil:
		return err
	case live != nil && !c.isSucceededBy(live):
		return c.inTheWay()
	case live != nil || record != nil || t.Phase != phasePlanned:
		return nil
	case !m.offers[c.Key.Export.Name].mayCreate:
		m.changes.add("You may not create instances, so no dry run can show that krop finds and takes the resources of %s.", c.Composite)
		return nil
	}
	switch answer, err := instances.Create(ctx, c.Instance, metav1.CreateOptions{DryRun: dryRun}); {
	case apierrors.IsConflict(err): // a name or an external name that the functions choose is still the old object's
		m.notes.add("The keys of %s are only checked after the release, because a name that its instance needs is still in use.", c.Composite)
		return nil
	case err != nil:
		return blocked("krop rejects the instance: %v", err)
	default:
		return m.checkKeys(c, answer)
	}
}

func (c *oldComposite) isSucceededBy(instance *unstructured.Unstructured) bool {
	uid, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "composite", "uid")
	return uid == string(c.Composite.Metadata.UID)
}

func (c *oldComposite) inTheWay() error {
	return blocked("The consumer already has %s %s, with its own children. Choose another --to-namespace, or have it deleted.",
		c.Instance.GetKind(), qualified(c.Key.Namespace, c.Key.Name))
}

// checkKeys compares the old keys with those of a new instance. Functions may return more once they see the running resources.
func (m *crossplaneRun) checkKeys(c *oldComposite, fresh *unstructured.Unstructured) error {
	composition, err := engine.CompositionOf(fresh)
	if err != nil {
		return err
	}
	missing, added := maps.Clone(c.Handover.Objects), map[string]string{}
	for i := range composition.Resources {
		row := &composition.Resources[i]
		if old, has := c.Handover.Objects[row.ProducedKey]; has && old.Kind == row.Kind {
			delete(missing, row.ProducedKey)
		} else if row.ProducedKey != "" && !composite.IsConnectionKey(row.ProducedKey) {
			added[row.Kind] = row.ProducedKey
		}
	}
	for _, key := range slices.Sorted(maps.Keys(missing)) {
		old := missing[key]
		if other, has := added[old.Kind]; has {
			return blocked("%s %s has the key %q, but the pipeline returns %q, which would be a second one. Use the old key.", old.Kind, old.Name, key, other)
		}
		m.notes.add("A new instance does not begin with the key %q. %s %s arrives only if the pipeline returns that key later.", key, old.Kind, old.Name)
	}
	return nil
}

// checkArrived completes the transfer if the instances have the very objects that the composites had.
func (m *crossplaneRun) checkArrived(ctx context.Context, t *transfer) error {
	for _, c := range t.Root.all() {
		live, _, err := m.get(ctx, c.Key, c.instanceAt())
		if err != nil || live == nil {
			return cmp.Or(err, fmt.Errorf("the instance of %s does not exist yet", c.Composite))
		}
		for _, key := range slices.Sorted(maps.Keys(c.Handed)) {
			switch found, err := m.host.current(ctx, c.Handed[key]); {
			case err != nil:
				return err
			case found == nil:
				return finalError{fmt.Errorf("%s was deleted during the migration", c.Handed[key])}
			case !engine.OwnedBy(found.live, live.GetUID(), c.Key.Cluster):
				return fmt.Errorf("the instance has not taken %s: see krop why", found)
			}
		}
	}
	t.Phase = phaseArrived
	return nil
}
