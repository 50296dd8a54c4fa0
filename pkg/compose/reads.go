package compose

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/clients/childcache"
	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// reading is a child as it was read.
type reading struct {
	key    v1alpha1.ObjectKey
	gvr    schema.GroupVersionResource
	object *unstructured.Unstructured
	err    error
	// row and isCached are only set by observe.
	row      v1alpha1.ComposedResource
	isCached bool
	// writer is the other instance whose data a search has found.
	writer types.UID
}

func (s *scope) read(ctx context.Context, r reading) reading {
	at, err := s.plane(ctx, r.key.Target)
	if err != nil {
		r.err = err
		return r
	}
	r.object, r.err = at.Get(ctx, plane.Object{GVR: r.gvr, Namespace: r.key.Namespace, Name: r.key.Name})
	return r
}

// observe reads all children that are known to have been written. For the others, the first write fails with AlreadyExists
// if they exist. So does that of a child that was to be deleted, if it is wanted again. If since is 0, it does not ask the cache.
func (rd *reader) observe(ctx context.Context, since childcache.Moment) {
	var seen []reading
	var unread []v1alpha1.ComposedResource
	for _, row := range rd.inventory.rows {
		isFound := row.ProducedKey != "" && rd.scope.request.Seen[row.Key()] != nil // by a dry run: functions must see it before anything is written
		if row.Name == "" || row.UID == "" && row.RunResult == "" && !isFound || row.State == v1alpha1.StateOrphaned || row.State == v1alpha1.StateDeleting && !rd.scope.mode.checksOnly {
			continue
		}
		if object := rd.scope.request.Seen[row.Key()]; object != nil {
			seen = append(seen, reading{key: row.Key(), row: row, object: object, isCached: rd.scope.request.Cached.Has(row.Key())})
		} else {
			unread = append(unread, row)
		}
	}
	read := composing.InParallel(ctx, unread, func(ctx context.Context, row v1alpha1.ComposedResource) reading {
		return rd.readChild(ctx, row, since)
	})
	rd.inventory.recordReads(rd.withRenamed(ctx, append(seen, read...)))
}

func (rd *reader) readChild(ctx context.Context, row v1alpha1.ComposedResource, since childcache.Moment) reading {
	r, cached := reading{key: row.Key(), gvr: rd.scope.request.version(row), row: row}, &childcache.Read{Since: since, UID: row.UID}
	if since != 0 && r.gvr == row.GVR() { // the watch of another version may be behind
		ctx = childcache.WithRead(ctx, cached)
	}
	if r = rd.scope.read(ctx, r); r.err != nil && rd.scope.composer.stored().IsGone(ctx, rd.scope.request.instanceKey(), row) { // its API may be withdrawn
		r.err = apierrors.NewNotFound(r.key.GroupResource, r.key.Name)
	}
	r.isCached = cached.Hit && r.err == nil
	return r
}

func (inv *inventory) recordReads(readings []reading) {
	inv.readings = readings
	for _, r := range readings {
		inv.recordRead(r)
	}
}

func (inv *inventory) recordRead(r reading) {
	state, row := inv.child(r.key), inv.row(r.key)
	delete(inv.observed, r.key)
	state.live, state.foreign = r.object, nil
	switch {
	case r.err == nil && row != nil && inv.scope.request.owns(*row, r.object):
		inv.observed[r.key] = r.object
	case r.err == nil:
		state.foreign = r.object
	case plane.IsGone(r.err):
		noteLoss(row)
		inv.forgetUID(r.key)
	default:
		state.err = r.err
	}
}
