package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/lending"
)

// errReplaced ends an attempt that has deleted its child. The next one creates it.
var errReplaced error = apierrors.NewServiceUnavailable("it was deleted to be replaced, and is not created again yet")

// replace deletes a child if its successor can be created. A dry run answers with the successor instead, and leaves the rule to
// checkReplacements: who has asked for the change is only known when all children are checked.
func (w *writer) replace(ctx context.Context, at plane.Plane, a attempt, live *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	if err := w.checkSuccessor(ctx, at, a); err != nil {
		return nil, err
	}
	if w.scope.mode.checksOnly {
		return a.child.Object, nil
	}
	a.row = *cmp.Or(w.inventory.row(a.child.Key), &a.row) // one that is taken back has just got its row
	r, err := w.replacer(ctx, a.node, a.row, live, a.hash())
	if err != nil {
		return nil, err
	}
	if live, err = EndRun(ctx, at, a.node.GVR, live); err != nil {
		return nil, err
	}
	child := located{at: at, live: live, child: plane.Object{GVR: a.node.GVR, Namespace: live.GetNamespace(), Name: live.GetName()}}
	_, err = r.delete(ctx, a.row, r.facts(a.row, nil), child, metav1.Preconditions{UID: new(live.GetUID()), ResourceVersion: new(live.GetResourceVersion())})
	if errors.Is(err, reservation.ErrShared) {
		return nil, rejection.Irreplaceable("the change would replace it, but " + err.Error())
	}
	return nil, cmp.Or(err, errReplaced)
}

// checkSuccessor dry-runs the create. API servers find the name taken after all other checks, except for krop itself.
func (w *writer) checkSuccessor(ctx context.Context, at plane.Plane, a attempt) error {
	successor := a.child.Object.DeepCopy()
	if a.row.Nested {
		successor.SetName(sampleName)
	}
	options := w.scope.dryRunOptions()
	options.Strict = a.node.Produced || a.node.UpdatePolicy == v1alpha1.UpdateReplace // an unknown field is no reason to replace a child
	_, err := at.Create(ctx, a.node.GVR, successor, options)
	if apierrors.IsAlreadyExists(err) && !a.row.Nested {
		return lending.OnceDeleted(err)
	}
	return err
}

// replacer returns the remover of a child that is to be replaced, or an error if the rule keeps it. A change that nobody has
// asked for counts as one of the revision, which deletes the least.
func (w *writer) replacer(ctx context.Context, node *engine.NodePlan, row v1alpha1.ComposedResource, live *unstructured.Unstructured, hash string) (remover, error) {
	cause := fate.CauseOfWrite(row, hash, v1alpha1.CauseRevisionChanged)
	fate.OfReplaced(fate.Listed(row, node.Declared(), live), node.DeletionPolicy).PutInto(&row)
	r := remover{composer: w.scope.composer, request: w.scope.request, inventory: w.inventory.rows}
	if err := r.gather(ctx, []v1alpha1.ComposedResource{row}, deletion.Facts{Cause: cause}); err != nil {
		return r, err
	}
	switch decided := deletion.Decide(r.facts(row, nil)); {
	case decided.Verdict == deletion.Delete:
		return r, nil
	case decided.Verdict == deletion.Release:
		return r, rejection.Irreplaceable(fmt.Sprintf("the change would replace it, but its policy is %s", row.DeletionPolicy))
	case decided.Kept == v1alpha1.KeptNotEmpty:
		return r, rejection.Irreplaceable("the change would replace it, but it contains other children")
	default:
		return r, rejection.Irreplaceable(fmt.Sprintf("the change would replace it, but it holds data: that takes an update of the outermost instance that changes nothing else, or an edit of the blueprint whose write also adds the id of the resource to the annotation %s", v1alpha1.AnnotationAllowDataLoss))
	}
}
