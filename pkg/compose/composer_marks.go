package compose

import (
	"cmp"
	"context"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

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
func (c *Composer) markAll(ctx context.Context, request Request, rows, inventory []v1alpha1.ComposedResource, instances StatusWriter) error {
	present := c.bindingsFor(ctx, request, rows)
	err := c.editAll(ctx, request, rows, func(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured {
		// A child keeps its safeguard until it can get an owner. And a user may have set that safeguard during this pass.
		losesSafeguard := request.goesWithBinding(row) && isKeptWithoutOwner(live)
		if losesSafeguard && (present.err != nil || request.checkCurrent(ctx, instances, request.Instance) != nil) {
			return nil
		}
		return cmp.Or(withLatePolicy(row, live), request.withPauseNoted(request.remarkedAndReowned(row, inventory, live, present), live))
	})
	return cmp.Or(err, present.err)
}

func (c *Composer) editAll(ctx context.Context, request Request, rows []v1alpha1.ComposedResource, edit childEdit) error {
	return cmp.Or(pass.InParallel(ctx, rows, func(ctx context.Context, row v1alpha1.ComposedResource) error {
		err := retry.OnConflict(retry.DefaultRetry, func() error { return c.mark(ctx, request, row, edit) })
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

// childEdit returns a changed copy of a row's child; nil if nothing changes.
type childEdit func(row v1alpha1.ComposedResource, live *unstructured.Unstructured) *unstructured.Unstructured

// Safeguard writes what keeps the children of a paused instance from being deleted by mistake: the marks that they lack, and the present
// bindings as owners. It takes no protection away, since the instance may come from a backup that is older than its children.
func (c *Composer) Safeguard(ctx context.Context, request Request) error {
	w, err := c.begin(ctx, request, modeOf(request, forApply))
	if err != nil {
		return err
	}
	request.Program.ReviewData(request.Instance, w.inventory.rows, nil)
	if err := c.editAll(ctx, request, named(w.inventory.rows), request.notingPauseOnData(w.safeguarded)); err != nil {
		return err
	}
	return w.scope.bindings.err
}

// IsCurrent says whether all children of a stored instance could be read, and none is newer than it. The caller needs no lock.
func (c *Composer) IsCurrent(ctx context.Context, request Request) bool {
	composition, err := engine.CompositionOf(request.Instance)
	r := remover{composer: c, request: request}
	return err == nil && composition.Hold == "" &&
		!slices.Contains(pass.InParallel(ctx, named(composition.Resources), func(ctx context.Context, row v1alpha1.ComposedResource) bool {
			found, err := r.find(ctx, row)
			return err == nil && (found.live == nil || !request.isOlderThan(found.live))
		}), false)
}
