package gc

import (
	"context"
	"errors"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// A move gives two objects the name of one row, and two Hosts may be one cluster. So only UIDs tell the sweep which is the child.

// place finds the row of a candidate, unless that only has its name. isMoving says that the instance's passes look after it.
func (s sweep) place(ctx context.Context, o *orphanedChild) (isMoving bool, err error) {
	o.row = rowOf(o.parent, o.candidate)
	if record := s.Orphans.Get(o.id()); record != nil && record.Spec.Cause == v1alpha1.CauseInstanceMoved {
		o.host, o.elsewhere = record.Spec.Child.Host, true
	}
	if o.target != v1alpha1.TargetHost || o.parent == nil || o.host == engine.HostOf(o.parent) {
		return false, nil
	}
	isListed := o.row != nil && o.row.UID == o.uid
	if move := composition(o.parent).Move; move != nil && !isListed &&
		slices.ContainsFunc(move.Resources, func(row v1alpha1.ComposedResource) bool { return row.Key() == o.key() }) {
		return true, nil
	}
	if o.row != nil && !isListed {
		isListed, err = o.isOnHostOfParent(ctx, s.Planes)
	}
	if isListed {
		o.host, o.elsewhere = engine.HostOf(o.parent), false
	} else if o.row != nil {
		o.row, o.elsewhere = nil, true
	}
	return false, err
}

// isOnHostOfParent says whether the instance's present host has this very object.
func (o orphanedChild) isOnHostOfParent(ctx context.Context, planes plane.Planes) (bool, error) {
	at, err := planes.OnHost(o.export.Host(engine.HostOf(o.parent))).For(ctx, o.target, o.export, o.consumer)
	if errors.Is(err, plane.ErrHostGone) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	live, _, err := at.Find(ctx, o.object)
	if plane.IsGone(err) {
		return false, nil
	}
	return err == nil && live.GetUID() == o.uid, err
}

// isLeftByMove says whether an orphan on another host than its instance stays until it is deleted by name.
func (s sweep) isLeftByMove(o orphanedChild, data v1alpha1.DataMark) bool {
	record := s.Orphans.Get(o.id())
	return o.elsewhere && (data != v1alpha1.DataNone || reservation.IsManaged(o.live) || record != nil && record.Spec.Cause == v1alpha1.CauseInstanceMoved)
}
