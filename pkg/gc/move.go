package gc

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// finishMove clears the host that an instance has left, once the instance is ready or being deleted. Children without data go, and the
// others become orphans. composition.move stays whole until then, so that the move can be turned back. The result is the stored
// instance; nil while children are still going.
func (r *reconciler) finishMove(ctx context.Context, instance *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	stored := composition(instance)
	if stored.Move == nil {
		return instance, nil
	}
	former, err := r.readFormer(ctx, instance, stored.Move)
	if err != nil {
		return nil, fmt.Errorf("reading the children on the previous host: %w", err)
	}
	left, err := r.deleteFormer(ctx, instance, former)
	if err != nil || hasDeleting(left) {
		return nil, err
	}
	for _, o := range former {
		if slices.ContainsFunc(left.Resources, func(row v1alpha1.ComposedResource) bool { return row.UID == o.uid }) {
			if err := r.keepFormer(ctx, o); err != nil {
				return nil, fmt.Errorf("keeping a child on the previous host: %w", err)
			}
		}
	}
	moved := instance.DeepCopy()
	stored.Move = nil
	if err := engine.SetComposition(moved, stored); err != nil {
		return nil, err
	}
	return r.instances.Record(ctx, instance, moved)
}

// readFormer returns the children that only the previous host has.
func (r *reconciler) readFormer(ctx context.Context, instance *unstructured.Unstructured, move *v1alpha1.Move) (former []orphanedChild, err error) {
	planes := r.controller.config.Planes
	for _, row := range move.Resources {
		o := orphanedChild{candidate: r.kind.candidateOfRow(instance, row), parent: instance, row: &row}
		o.host, o.object.Kind = move.From, row.Kind
		if o.at, err = planes.OnHost(o.export.Host(o.host)).For(ctx, o.target, o.export, o.consumer); err == nil {
			o.live, o.found, err = o.at.Find(ctx, o.object)
		}
		switch {
		case plane.IsGone(err), errors.Is(err, plane.ErrHostGone), err == nil && !engine.OwnedBy(o.live, o.instance, o.consumer):
			continue
		case err != nil:
			return nil, err
		}
		o.uid = o.live.GetUID()
		if isPresent, err := o.isOnHostOfParent(ctx, planes); err != nil {
			return nil, err
		} else if !isPresent {
			former = append(former, o)
		}
	}
	return former, nil
}

// formerRows is an inventory of the previous host.
func formerRows(former []orphanedChild) []v1alpha1.ComposedResource {
	children := make([]fate.Moving, len(former))
	for i, o := range former {
		children[i] = fate.Moving{Row: *o.row, Live: o.live, Managed: reservation.IsManaged(o.live)}
		children[i].Row.UID = o.uid
	}
	rows := fate.LeftBehind(children)
	for i := range rows {
		rows[i].State = v1alpha1.StateApplied
	}
	return rows
}

// deleteFormer shows the composer an instance that is still on the previous host. It returns what is left there.
func (r *reconciler) deleteFormer(ctx context.Context, instance *unstructured.Unstructured, former []orphanedChild) (v1alpha1.Composition, error) {
	there, view, composer := composition(instance), instance.DeepCopy(), r.controller.config.Composer
	there.Host, there.Resources = there.Move.From, formerRows(former)
	if err := engine.SetComposition(view, there); err != nil {
		return there, err
	}
	request := r.request(view)
	request.Program, request.Version = r.programs.Current(), nil
	expired, err := composer.Expire(ctx, request, there.Resources, deletion.Facts{Cause: v1alpha1.CauseInstanceMoved}, unchanged{r.instances, instance})
	if err != nil {
		return there, err
	}
	return composition(expired.Instance), expired.Err
}

// unchanged is a compose.StatusWriter that stores nothing, but fails if the instance has changed: the move may be turned back.
type unchanged struct {
	instances Instances
	instance  *unstructured.Unstructured
}

func (u unchanged) Record(ctx context.Context, _, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	_, err := u.instances.Record(ctx, u.instance, u.instance.DeepCopy())
	return next, err
}

func (u unchanged) RecordIfRoom(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	return u.Record(ctx, stored, next)
}

// keepFormer makes a child an orphan. With the present counter and without a hash, it holds an instance that is restored from
// before the move, which would otherwise go on with the old data.
func (r *reconciler) keepFormer(ctx context.Context, o orphanedChild) error {
	left := engine.WithoutRunFinalizer(o.live)
	v1alpha1.Annotate(left, v1alpha1.AnnotationCounter, deletion.CounterMark(o.parent, deletion.CounterOf(o.parent)))
	unstructured.RemoveNestedField(left.Object, "metadata", "annotations", v1alpha1.AnnotationDesiredHash)
	if _, err := o.at.Update(ctx, o.found.GVR, left, plane.WriteOptions{FieldManager: engine.FieldManager(o.instance)}); err != nil {
		return err
	}
	_, _, err := r.controller.config.Orphans.Review(ctx, sweep{kind: r.kind}.recordOf(o, v1alpha1.DeletionDelete), deletion.Facts{Cause: v1alpha1.CauseInstanceMoved}, 0)
	return err
}

func (u unchanged) Get(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error) {
	return u.instances.Get(ctx, key)
}
