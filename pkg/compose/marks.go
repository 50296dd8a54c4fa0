package compose

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/util/retry"

	"go.opendefense.cloud/krop/internal/api/optional"
	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/deletion/fate"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// marksOf returns the annotations by which a row's child describes itself. They are no part of its hash. A namespace holds the data
// of the children in it.
func (r Request) marksOf(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource) map[string]string {
	data := fate.Most(row.HoldsData)
	for _, inner := range contents(row, inventory) {
		data = fate.Most(data, inner.HoldsData)
	}
	marks := map[string]string{
		v1alpha1.AnnotationInstance:          r.instanceKey().String(),
		v1alpha1.AnnotationHoldsData:         string(data),
		v1alpha1.AnnotationInstanceProtected: strconv.FormatBool(deletion.IsProtected(r.Instance)),
		v1alpha1.AnnotationDeletionPolicy:    string(cmp.Or(row.DeletionPolicy, v1alpha1.DeletionDelete)),
	}
	if row.DataBasis != "" {
		marks[v1alpha1.AnnotationDataBasis] = string(row.DataBasis)
	}
	if fate.IsGuardedByParent(r.Instance) {
		marks[v1alpha1.AnnotationInstanceKept] = "true"
	}
	return marks
}

// setMarks puts the marks on the children of a plan, in place of any that their templates have.
func (p *planner) setMarks(plan *engine.Plan) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		class := fate.Class{Data: fate.Data(node.DataFound()), Policy: node.DeletionPolicy}
		for _, child := range node.Children {
			annotations := child.Object.GetAnnotations()
			for _, key := range append([]string{v1alpha1.AnnotationReleasedBy, v1alpha1.AnnotationRetained, v1alpha1.AnnotationBindings, v1alpha1.AnnotationDataBasis}, unplannedMarks...) {
				delete(annotations, key)
			}
			delete(annotations, v1alpha1.AnnotationProtectedByUsage)
			delete(annotations, v1alpha1.AnnotationAdoptableBy)
			delete(annotations, v1alpha1.AnnotationInstanceKept)
			row := v1alpha1.ComposedResource{Target: node.Target, APIVersion: node.GVK.GroupVersion().String(), Resource: node.GVR.Resource, Name: child.Key.Name}
			class.ForObject(child.Observed, false).PutInto(&row)
			maps.Copy(annotations, p.scope.request.marksOf(row, p.inventory.rows))
			if node.Target == v1alpha1.TargetConsumer && node.DeletionPolicy == v1alpha1.DeletionRetain && len(p.scope.owners) > 0 {
				annotations[v1alpha1.AnnotationBindings] = strings.Join(p.scope.bindingUIDs(), ",")
			}
			child.Object.SetAnnotations(annotations)
		}
	}
}

func (s *scope) bindingUIDs() (uids []string) {
	for _, owner := range s.owners {
		uids = append(uids, string(owner.UID))
	}
	return uids
}

// unplannedMarks are only set when a child is written anyway.
var unplannedMarks = []string{
	v1alpha1.AnnotationCause, v1alpha1.AnnotationCreation, v1alpha1.AnnotationCounter, v1alpha1.AnnotationNamespaceUID, v1alpha1.AnnotationBorrowed,
	v1alpha1.AnnotationRootInstance,
}

// hasSameMarks says whether two versions of a child have the same hash, and describe themselves alike. Marks that no plan
// has don't count.
func hasSameMarks(a, b metav1.Object) bool {
	ofA, ofB := a.GetAnnotations(), b.GetAnnotations()
	return !slices.ContainsFunc(engine.MarkKeys(), func(key string) bool {
		return ofA[key] != ofB[key] && !slices.Contains(unplannedMarks, key)
	})
}

// outlivesBinding says whether a child in the consumer's workspace must have no owner, so that kcp doesn't delete it.
func (r Request) outlivesBinding(policy v1alpha1.DeletionPolicy) bool {
	return policy.Keeps() || deletion.IsProtected(r.Instance)
}

// remarked is a child with up-to-date marks, and without a binding as its owner if it must outlive that. It is nil if nothing changes.
func (r Request) remarked(row v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
	has, wanted := live.GetAnnotations(), map[string]string{}
	maps.Copy(wanted, has)
	marks, isOutdated := r.marksOf(row, inventory), deletion.IsHeld(r.Instance) || r.isOlderThan(live)
	if isOutdated { // it can add a protection, and take nothing away
		maps.DeleteFunc(marks, func(key, value string) bool {
			return key != v1alpha1.AnnotationInstanceProtected || value != "true" || isReleased(live)
		})
	} else {
		delete(wanted, v1alpha1.AnnotationInstanceKept)
	}
	maps.Copy(wanted, marks)
	losesOwner := row.Target == v1alpha1.TargetConsumer && (row.Occupied || r.outlivesBinding(row.DeletionPolicy)) && len(bindingsOf(live)) > 0
	if isTerminating(live) || maps.Equal(has, wanted) && !losesOwner {
		return nil
	}
	out := live.DeepCopy()
	out.SetAnnotations(wanted)
	if losesOwner {
		out.SetOwnerReferences(slices.DeleteFunc(out.GetOwnerReferences(), engine.IsBinding))
	}
	if !fate.InRow(row).MayHaveOwner() {
		disownBySiblings(out, inventory)
	}
	if isOutdated {
		return out
	}
	return r.withCounter(out, live, deletion.CounterOf(r.Instance))
}

// disownBySiblings removes the owners of a child that krop may delete, since a garbage collector would delete the child with them.
func disownBySiblings(child *unstructured.Unstructured, inventory []v1alpha1.ComposedResource) {
	mayBeDeleted := func(owner metav1.OwnerReference) bool {
		return slices.ContainsFunc(inventory, func(row v1alpha1.ComposedResource) bool { return row.UID == owner.UID && !row.DeletionPolicy.Keeps() })
	}
	if owners := child.GetOwnerReferences(); slices.ContainsFunc(owners, mayBeDeleted) {
		child.SetOwnerReferences(slices.DeleteFunc(owners, mayBeDeleted))
	}
}

// Mark updates the marks and the owners of an instance's children, and nothing else. So a new protection or data policy holds as
// soon as the request is answered. The caller needs no lock.
func (c *Composer) Mark(ctx context.Context, request Request) error {
	composition, err := engine.CompositionOf(request.Instance)
	if err != nil {
		return err
	}
	request.Program.ReviewData(request.Instance, composition.Resources, nil)
	c.noteOccupied(ctx, request, composition.Resources)
	return c.markAll(ctx, request, named(composition.Resources), composition.Resources, nil)
}

// markAll updates the marks and owners of the rows' children. instances may be nil if the caller has just stored the instance.
func (c *Composer) markAll(ctx context.Context, request Request, rows, inventory []v1alpha1.ComposedResource, instances optional.InstanceReader) error {
	present, unbound := c.bindingsFor(ctx, request, rows)
	err := c.editAll(ctx, request, rows, func(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
		// A child keeps its safeguard until it can get an owner. And a user may have set that safeguard during this pass.
		losesSafeguard := request.goesWithBinding(row) && isKeptWithoutOwner(live)
		if losesSafeguard && (unbound != nil || !request.hasStoredSafeguards(ctx, instances)) {
			return nil
		}
		return cmp.Or(request.withLatePolicy(row, live), request.withPauseNoted(request.remarkedAndReowned(row, inventory, live, present), live))
	})
	return cmp.Or(err, unbound)
}

// hasStoredSafeguards says whether the stored instance is known to have the protection and the policy of the request's.
func (r Request) hasStoredSafeguards(ctx context.Context, instances optional.InstanceReader) bool {
	if instances == nil {
		return true
	}
	current, err := instances.Get(ctx, r.instanceKey())
	return err == nil && !ChangesMarks(r.Instance, current)
}

// childEdit returns a changed copy of a row's child; nil if nothing changes.
type childEdit func(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured

func (c *Composer) editAll(ctx context.Context, request Request, rows []v1alpha1.ComposedResource, edit childEdit) error {
	return cmp.Or(composing.InParallel(ctx, rows, func(ctx context.Context, row v1alpha1.ComposedResource) error {
		err := retry.RetryOnConflict(retry.DefaultRetry, func() error { return c.mark(ctx, request, row, edit) })
		if err == nil || plane.IsGone(err) {
			return nil
		}
		return c.report(ctx, request, rejection.Finding{Node: nodeOf(row), Key: row.Key(), Err: err})
	})...)
}

func (c *Composer) mark(ctx context.Context, request Request, row v1alpha1.ComposedResource, edit childEdit) error {
	at, err := c.plane(ctx, request, row.Target)
	if err != nil {
		return err
	}
	gvr := request.version(row)
	live, err := at.Get(ctx, plane.Object{GVR: gvr, Namespace: row.Namespace, Name: row.Name})
	if err != nil || !request.owns(row, live) {
		return err
	}
	marked := edit(row, live)
	if marked == nil {
		return nil
	}
	if err := c.confirmNewOwners(ctx, request, live, marked); err != nil {
		return err
	}
	_, err = at.Update(ctx, gvr, marked, plane.WriteOptions{FieldManager: engine.FieldManager(request.Instance.GetUID())})
	return err
}

// markUnwritten updates the marks and owners of the children that Apply could not write, for example since they wait for a value.
func (ap *applier) markUnwritten(ctx context.Context, inventory []v1alpha1.ComposedResource) error {
	present := presentBindings{owners: ap.scope.owners, areKnown: ap.scope.composer.consumers != nil && ap.scope.unbound == nil}
	outdated := slices.DeleteFunc(named(inventory), func(row v1alpha1.ComposedResource) bool {
		live := ap.inventory.observed[row.Key()]
		return live == nil || fate.IsLeaving(row) || ap.scope.request.remarkedAndReowned(row, inventory, live, present) == nil
	})
	return ap.scope.composer.markAll(ctx, ap.scope.request, outdated, inventory, ap.instances)
}
