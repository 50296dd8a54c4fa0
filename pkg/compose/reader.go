package compose

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/redact"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// reader reads children into the inventory, and the objects that the instance refers to. It knows which of them are from the cache.
type reader struct {
	scope     *scope
	inventory *inventory

	// references is what the instance refers to, and unreadable why it could not be read.
	references engine.ReadResults
	unreadable map[engine.ReferenceKey]error
	// secrets knows the Secrets of the last plan. It must not be used in parallel.
	secrets *redact.Redactor
	caching caching
	// installed has the workloads of the children that are releases.
	installed map[v1alpha1.ObjectKey]*readiness.Installed
}

// observe reads all children that may have been written. For the others, the first write fails with AlreadyExists
// if they exist. So does that of a child that was to be deleted, if it is wanted again. If since is 0, it does not ask the cache.
func (rd *reader) observe(ctx context.Context, since childcache.Moment) {
	var seen []reading
	var unread []v1alpha1.ComposedResource
	for _, row := range rd.inventory.rows {
		isDeleted := row.State == v1alpha1.StateDeleting && !rd.scope.mode.checksOnly
		if row.Name == "" || !rd.mayExist(row) || row.State == v1alpha1.StateOrphaned || isDeleted {
			continue
		}
		if object := rd.scope.request.Seen[row.Key()]; object != nil {
			seen = append(seen, reading{key: row.Key(), row: row, object: object, isCached: rd.scope.request.Cached.Has(row.Key())})
		} else {
			unread = append(unread, row)
		}
	}
	read := pass.InParallel(ctx, unread, func(ctx context.Context, row v1alpha1.ComposedResource) reading {
		return rd.readChild(ctx, row, since)
	})
	rd.inventory.recordReads(rd.withRenamed(ctx, append(seen, read...)))
}

func (rd *reader) mayExist(row v1alpha1.ComposedResource) bool {
	switch seen := rd.scope.request.Seen; {
	case row.UID != "", row.RunResult != "", mayHaveStandIn(row):
		return true
	case seen != nil: // a dry run has just looked for it
		return seen[row.Key()] != nil
	default:
		// A crash or a backup may have come before the UID was stored. If the plan drops the child, no write would find its marks.
		return row.HoldsData != v1alpha1.DataNone
	}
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
