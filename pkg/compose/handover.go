package compose

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/internal/api/composite"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// A provider can hand the resources of a composite of Crossplane to an instance's key. The create stores the composite's identity and status
// with the instance. Each call then shows the functions the objects that are still waiting. Such an object only enters the inventory when
// the pipeline returns its key, so that nothing can delete it before.

// statusRounds is how often a create recomputes the composite's status before it checks any child. A status with a time never settles.
const statusRounds = maxChanges - 1

// takeover is what a work knows of the composite that its instance continues. It is zero for other instances.
type takeover struct {
	identity *v1alpha1.CompositeIdentity
	// record is nil if the provider has deleted it.
	record *composite.Handover
	// waiting are the record's objects that the instance has yet to take, by key. Functions don't see those without an object.
	waiting map[string]engine.Adoption
	// rounds is what is left of statusRounds.
	rounds int
}

// beginTakeover only fails for a create, which must not be stored with the wrong identity. Otherwise, the pipeline fails.
func (w *work) beginTakeover(ctx context.Context, stored v1alpha1.Composition) error {
	w.takeover.identity = stored.Composite
	isNew := w.dryRun && w.request.Admission && w.request.Before == nil && stored.ObservedGeneration == 0 && stored.Composite == nil
	if pipeline := w.request.Program.Pipeline; pipeline == nil || pipeline.Composite == nil || !isNew && stored.Composite == nil {
		return nil
	}
	err := w.findHanded(ctx, isNew)
	if err == nil {
		return nil
	}
	if !engine.IsPipelineError(err) {
		logger(ctx, w.request).Info("handover can't be read", "err", engine.Truncated(err.Error()))
		err = &engine.UnavailableError{Message: "krop can't find out now whether the provider has resources for this instance; its log has the details", Cause: err}
	}
	if isNew {
		return reject(w.request, []finding{{err: err}})
	}
	w.stop(err)
	return nil
}

func (w *work) findHanded(ctx context.Context, isNew bool) error {
	to := w.request.instanceKey()
	record, err := w.readHandover(ctx, to)
	if _, denied := plane.DeniedBy(err); denied && isNew { // a provider who hands nothing over needn't show Secrets to krop
		return nil
	}
	if err != nil || record == nil || !isNew && record.Composite.UID != w.takeover.identity.UID {
		return err
	}
	// After a move, the inventory lists objects that the new host does not have yet, and the record's Host may be removed.
	isElsewhere := !isNew && engine.HostOf(w.request.Instance) != record.Host
	untaken := slices.DeleteFunc(slices.Sorted(maps.Keys(record.Objects)), func(key string) bool {
		row := w.row(handedChild(to, record.Objects[key]))
		return row != nil && (row.UID != "" || isElsewhere && row.Target == v1alpha1.TargetHost)
	})
	objects := inParallel(ctx, untaken, handedReader{work: w, record: record, to: to}.read)
	if isNew && isSpent(objects) {
		return nil
	}
	w.takeover.record, w.takeover.waiting = record, map[string]engine.Adoption{}
	for _, o := range objects {
		if isElsewhere && isMissingHost(o.err) {
			continue
		}
		if o.err != nil && (isNew || !errors.Is(o.err, errHalfReleased)) { // later, the provider may give a leftover to somebody else
			return o.err
		}
		if !o.gone || o.live != nil {
			w.takeover.waiting[o.key] = engine.Adoption{Child: o.child, Object: w.noteHanded(o)}
		}
	}
	if !isNew {
		return nil
	}
	return w.becomeComposite(record)
}

// noteHanded returns the object if functions may see it.
func (w *work) noteHanded(o handedObject) *unstructured.Unstructured {
	node := w.producerOf(o.child)
	if o.live == nil || node == nil || o.child.Target != v1alpha1.TargetHost {
		return o.live
	}
	w.recordRead(reading{key: o.child, object: o.live})
	if try := w.attemptOf(&engine.NodePlan{Node: node}, engine.Child{Key: o.child}); try.foreign != nil && !w.isAvailable(try) {
		return nil
	}
	return o.live
}

// becomeComposite gives a new instance the identity and the status of the composite.
func (w *work) becomeComposite(record *composite.Handover) error {
	if engine.IsIsolatedNamespace(record.Composite.Namespace) || engine.IsIsolatedNamespace(record.Composite.ClaimNamespace) {
		return errors.New("the composite is in an isolated namespace, which may be another tenant's")
	}
	composition, err := engine.CompositionOf(w.request.Instance)
	if err != nil {
		return err
	}
	w.takeover.identity, w.takeover.rounds, composition.Composite = &record.Composite, statusRounds, &record.Composite
	w.request.Instance = w.request.Instance.DeepCopy()
	if err := engine.SetComposition(w.request.Instance, composition); err != nil {
		return err
	}
	w.presetStatus(record.Status)
	return nil
}

// presetStatus sets the author's fields of an instance that becomeComposite has copied.
func (w *work) presetStatus(fields map[string]any) {
	status, _ := w.request.Instance.Object["status"].(map[string]any)
	for name, value := range runtime.DeepCopyJSON(fields) {
		if name != "conditions" {
			status[cmp.Or(composite.StatusNames[name], name)] = value
		}
	}
}

// refreshStatus says whether the handed objects give a newer status than the record has. That may be months old if the instance was lost.
func (w *work) refreshStatus(plan *engine.Plan) bool {
	if w.takeover.rounds == 0 || !w.showStatus(plan) {
		w.takeover.rounds = 0
		return false
	}
	w.takeover.rounds--
	w.presetStatus(plan.Status)
	return true
}

// withHanded adds the waiting objects to the adoptions. It also keeps the names of children that are gone, since krop can't derive them.
func (w *work) withHanded(adoptions map[string]engine.Adoption) map[string]engine.Adoption {
	if w.takeover.identity == nil {
		return adoptions
	}
	all := map[string]engine.Adoption{}
	for _, row := range w.stored {
		if row.ProducedKey != "" && !isLeaving(row) && w.takeover.mayHaveHanded(row) {
			all[row.ProducedKey] = engine.Adoption{Child: row.Key()}
		}
	}
	maps.Copy(all, w.takeover.waiting)
	for _, row := range w.rows {
		if live := w.observed[row.Key()]; live != nil && live.GetUID() != "" {
			delete(all, row.ProducedKey)
		}
	}
	maps.Copy(all, adoptions)
	return all
}

func (t takeover) mayHaveHanded(row v1alpha1.ComposedResource) bool {
	return t.record == nil || t.record.Objects[row.ProducedKey].Name == row.Name
}

// nestedFirst holds back other writes until the nested composites are instances. Before that, functions lack their connection details.
func (w *work) nestedFirst(next []attempt) []attempt {
	isNested := func(a attempt) bool {
		return a.child.Observed == nil && a.child.Key.Target != v1alpha1.TargetHost && w.takeover.waiting[a.child.ProducedKey].Child == a.child.Key
	}
	switch {
	case w.dryRun:
		return next
	case slices.ContainsFunc(next, isNested):
		return slices.DeleteFunc(next, func(a attempt) bool { return !isNested(a) })
	case w.hasFailedNested(): // new children go on, since it may need one of them
		return slices.DeleteFunc(next, func(a attempt) bool {
			return a.child.Observed == nil && w.takeover.waiting[a.child.ProducedKey].Child == a.child.Key
		})
	default:
		return next
	}
}

// hasFailedNested says whether the instance for a nested composite could not be created.
func (w *work) hasFailedNested() bool {
	for _, waiting := range w.takeover.waiting {
		if state := w.children[waiting.Child]; waiting.Child.Target != v1alpha1.TargetHost && state != nil && state.err != nil && w.observed[waiting.Child] == nil {
			return true
		}
	}
	return false
}

// withInherited is the existing object as an apply has to see it.
func (w *work) withInherited(a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if w.takeover.identity == nil || a.child.Key.Target != v1alpha1.TargetHost || !isReleased(live) {
		return live, nil
	}
	return composite.WithInheritedFields(live)
}

// disowned are the fields that an apply leaves as they are; nil if there are none. Without its external name, a managed resource would
// create another external object.
func (w *work) disowned(a attempt, live *unstructured.Unstructured) *fieldpath.Set {
	external := a.ownedExternal(live)
	if w.takeover.identity == nil || externalNameOf(live) == "" || externalNameOf(a.child.Object) != "" {
		return external
	}
	name := fieldpath.NewSet(composite.ExternalNameField())
	if external == nil {
		return name
	}
	return name.Union(external)
}
