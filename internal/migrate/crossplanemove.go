package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// defaultFolder gets the instances that the user may not create.
const defaultFolder = "krop-instances"

var errNotFound = finalError{errors.New("krop would create new resources, because it does not find the old ones: " +
	"check that --host-kubeconfig leads to the blueprint's host, and that krop may get Secrets in your namespace " + composite.HandoverNamespace)}

func (t *transfer) step(verb string, do func(context.Context, *transfer) error) step {
	return step{verb + " " + t.String(), func(ctx context.Context) error {
		err := do(ctx, t)
		if _, is := errors.AsType[obstacle](err); is {
			return finalError{err}
		}
		return err
	}}
}

func (m *crossplaneRun) runInOrder(ctx context.Context, steps ...step) error {
	return m.runPhases(ctx, slices.Collect(slices.Chunk(steps, 1))...)
}

// moveAll reserves all instances before it pauses anything. After an interruption, a consumer could otherwise create a later one empty.
func (m *crossplaneRun) moveAll(ctx context.Context) error {
	unreserved := map[*transfer]error{}
	for _, t := range m.chosen {
		if t.Phase == phasePlanned {
			unreserved[t] = m.run(ctx, t.step("reserve the instance for", m.reserve))
		}
	}
	return m.forEach(ctx, func(ctx context.Context, t *transfer) error {
		if err := unreserved[t]; err != nil {
			return err
		}
		return m.move(ctx, t)
	})
}

func (m *crossplaneRun) move(ctx context.Context, t *transfer) error {
	var steps []step
	switch t.Phase {
	case phasePlanned:
		steps = append(steps, t.step("pause", m.pause))
		fallthrough
	case phasePaused:
		steps = append(steps, t.step("keep Crossplane from resuming", m.guard), t.step("release the resources of", m.release))
		fallthrough
	case phaseReleased:
		steps = append(steps, m.delivery(t))
	}
	return m.runInOrder(ctx, steps...)
}

// readRecord returns the Secret with the composite's handover; nil if there is none.
func (m *crossplaneRun) readRecord(ctx context.Context, c *oldComposite) (*unstructured.Unstructured, error) {
	secret, err := m.records().Get(ctx, composite.HandoverName(c.Key.String()), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	if h, err := composite.HandoverIn(secret); err != nil || h == nil || h.Composite.UID != c.Composite.Metadata.UID {
		return nil, blocked("Your Secret %s reserves the instance for another composite. Choose another --to-namespace.", qualified(secret.GetNamespace(), secret.GetName()))
	}
	return secret, nil
}

func (m *crossplaneRun) writeRecords(ctx context.Context, t *transfer) error {
	for _, c := range t.Root.all() {
		live, err := m.readRecord(ctx, c)
		if err != nil {
			return err
		}
		wanted, err := m.recordFor(ctx, c, live)
		switch {
		case err != nil:
		case live == nil:
			_, err = m.records().Create(ctx, wanted, metav1.CreateOptions{FieldManager: fieldManager})
		case !equality.Semantic.DeepEqual(live.Object["data"], wanted.Object["data"]):
			live.Object["data"] = wanted.Object["data"]
			_, err = m.records().Update(ctx, live, metav1.UpdateOptions{FieldManager: fieldManager})
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// recordFor adds the composite's connection details, or else keeps those of the stored record, which may be nil.
func (m *crossplaneRun) recordFor(ctx context.Context, c *oldComposite, stored *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	handover := *c.Handover
	if stored != nil {
		earlier, err := composite.HandoverIn(stored)
		if err != nil {
			return nil, err
		}
		handover.Details = earlier.Details
	}
	if c.Secret != nil {
		secret, err := m.host.typed.CoreV1().Secrets(c.Secret.Namespace).Get(ctx, c.Secret.Name, metav1.GetOptions{})
		if err == nil && secret.UID == c.Secret.Metadata.UID {
			handover.Details = secret.Data
		} else if err != nil && !apierrors.IsNotFound(err) {
			return nil, err
		}
	}
	return handover.Secret()
}

// reserve makes krop reject the instance until its resources are released. If krop still accepts it, krop has another host: providers
// have no other way to identify the administrator's.
func (m *crossplaneRun) reserve(ctx context.Context, t *transfer) error {
	if err := m.writeRecords(ctx, t); err != nil {
		return err
	}
	for _, c := range t.Root.all() {
		live, instances, err := m.get(ctx, c.Key, c.instanceAt())
		if err != nil || live != nil && !c.isSucceededBy(live) {
			return cmp.Or(err, c.inTheWay())
		}
		if live != nil || len(c.Handed) == 0 || !m.offers[c.Key.Export.Name].mayCreate {
			continue
		}
		if err := c.tryCreate(ctx, instances); errors.Is(err, errNotFound) {
			if t.isUntouched {
				return errors.Join(err, m.forget(ctx, t))
			}
			return err
		}
	}
	return nil
}

func (c *oldComposite) tryCreate(ctx context.Context, instances dynamic.ResourceInterface) error {
	answer, err := instances.Create(ctx, c.Instance, metav1.CreateOptions{DryRun: dryRun})
	if err == nil && !c.isSucceededBy(answer) {
		return errNotFound
	}
	return err
}

// pause stops Crossplane, and then reads what it has composed until then.
func (m *crossplaneRun) pause(ctx context.Context, t *transfer) error {
	paused, accepted := sets.New[types.UID](), len(m.changes)
	for _, owner := range t.Root.owners() {
		if err := m.host.pause(ctx, owner, t.Root.Key); err != nil {
			return err
		}
		paused.Insert(owner.Metadata.UID)
	}
	err := m.read(ctx, t, m.offers[t.Root.Key.Export.Name], t.Root.Key)
	if len(m.changes) > accepted && !m.AcceptChanges {
		err = cmp.Or(err, blocked("It has changed since the plan was made."))
	}
	if err != nil {
		return err
	}
	if slices.ContainsFunc(t.Root.owners(), func(owner *original) bool { return !paused.Has(owner.Metadata.UID) }) {
		return cmp.Or(m.save(), errors.New("it has a new nested composite"))
	}
	t.Phase = phasePaused
	return m.save()
}

// pause succeeds when no pass of Crossplane's that began earlier can still write.
func (h *hostCluster) pause(ctx context.Context, owner *original, to v1alpha1.InstanceKey) error {
	if err := h.edit(ctx, owner, func(live *unstructured.Unstructured) error {
		err := checkNamesOnly(live, to, annotationMovedTo)
		v1alpha1.Annotate(live, annotationPaused, "true")
		v1alpha1.Annotate(live, annotationMovedTo, to.String())
		return err
	}); err != nil {
		return err
	}
	found, err := h.current(ctx, owner)
	if found == nil {
		return err
	}
	fields, err := found.machinery()
	if synced := meta.FindStatusCondition(fields.Status.Conditions, "Synced"); err != nil || synced != nil && synced.Reason == "ReconcilePaused" {
		return err
	}
	if runs, err := h.runsCrossplane(ctx); !runs {
		return err
	}
	return fmt.Errorf("waiting for Crossplane to report that %s is paused", owner)
}

// release removes finalizers last: until then, they keep a deleted composite, and so what it owns. Crossplane would not remove them
// from a paused object.
func (m *crossplaneRun) release(ctx context.Context, t *transfer) error {
	if err := m.writeRecords(ctx, t); err != nil {
		return err
	}
	for _, c := range slices.Backward(t.Root.all()) {
		for _, o := range c.dependents() {
			if err := m.host.edit(ctx, o, func(live *unstructured.Unstructured) error { return c.release(o, live) }); err != nil {
				return fmt.Errorf("%s: %w", o, err)
			}
		}
	}
	for _, owner := range t.Root.owners() {
		if err := m.host.edit(ctx, owner, func(live *unstructured.Unstructured) error {
			live.SetFinalizers(slices.DeleteFunc(live.GetFinalizers(), isCrossplanesFinalizer))
			return nil
		}); err != nil {
			return fmt.Errorf("%s: %w", owner, err)
		}
	}
	t.Phase = phaseReleased
	return m.save()
}

func (c *oldComposite) release(o *original, live *unstructured.Unstructured) error {
	if slices.Contains(c.Usages, o) { // with this label, its deletion would wait for a resource that stays
		unstructured.RemoveNestedField(live.Object, "metadata", "labels", v1alpha1.LabelComposite)
		return nil
	}
	live.SetOwnerReferences(slices.DeleteFunc(live.GetOwnerReferences(), c.ownsDependents))
	if slices.Contains(c.Kept, o) {
		return nil
	}
	err := checkNotOthers(live, c.Key)
	if !engine.Marked(live) {
		v1alpha1.Annotate(live, v1alpha1.AnnotationReleasedBy, c.Key.String())
	}
	return err
}

// delivery is the last step. An instance that was left to its consumer stays so.
func (m *crossplaneRun) delivery(t *transfer) step {
	key, file := t.Root.Key, t.File
	if o := m.offers[key.Export.Name]; m.Folder != "" || file == "" && o != nil && !o.mayCreate {
		file = filepath.Join(cmp.Or(m.Folder, defaultFolder), key.Cluster.String(), key.Export.Name+"_"+key.Namespace+"_"+key.Name+".yaml")
	}
	if file == "" {
		return t.step("create the instance "+qualified(key.Namespace, key.Name)+" for", m.create)
	}
	return t.step("write "+file+" for", func(ctx context.Context, t *transfer) error { return m.writeInstance(ctx, t, file) })
}

func (m *crossplaneRun) create(ctx context.Context, t *transfer) error {
	c := t.Root
	live, instances, err := m.get(ctx, c.Key, c.instanceAt())
	if err == nil && live == nil {
		if err = c.tryCreate(ctx, instances); err == nil {
			live, err = instances.Create(ctx, c.Instance, metav1.CreateOptions{FieldManager: fieldManager})
		}
	}
	if err != nil || !c.isSucceededBy(live) {
		return cmp.Or(err, c.inTheWay())
	}
	old := c.Instance.DeepCopy()
	old.SetManagedFields(slices.DeleteFunc(slices.Clone(t.Source.Metadata.ManagedFields), func(entry metav1.ManagedFieldsEntry) bool {
		return entry.APIVersion != old.GetAPIVersion()
	}))
	if err := restoreManagers(ctx, instances, old); err != nil {
		return err
	}
	return m.checkArrived(ctx, t)
}

func (m *crossplaneRun) writeInstance(ctx context.Context, t *transfer, file string) error {
	c := t.Root
	live, instances, err := m.get(ctx, c.Key, c.instanceAt())
	if err == nil && live == nil && m.offers[c.Key.Export.Name].mayCreate {
		err = c.tryCreate(ctx, instances)
	}
	if err != nil {
		return err
	}
	object := c.Instance.DeepCopy()
	removeAnnotation(object, corev1.LastAppliedConfigAnnotation)
	content, err := yaml.Marshal(object)
	if err == nil {
		err = cmp.Or(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, content, 0o600))
	}
	if err != nil {
		return finalError{err}
	}
	t.File = file
	return m.save()
}
