package gc

import (
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/gc/unread"
)

// An instance is settled if its last pass or request has left it ready, with nothing more to do. Then a change of a child that nothing
// reads needs no pass. This is only noted under the instance's lock, since the watch of instances may be late.

// settle is called when a pass or a request has done all its work.
func (x *index) settle(instance *unstructured.Unstructured) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	if i, ok := x.instances[instance.GetUID()]; ok && engine.IsReady(instance) {
		i.settledRevision = engine.RevisionOf(instance)
	}
}

func (x *index) unsettle(key v1alpha1.InstanceKey) {
	x.mutex.Lock()
	defer x.mutex.Unlock()
	for _, uid := range x.named[key] {
		x.instances[uid].settledRevision = 0
	}
}

func (x *index) isSettledAt(key v1alpha1.InstanceKey, revision int64) bool {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	uids := x.named[key]
	return revision != 0 && len(uids) == 1 && x.instances[uids[0]].settledRevision == revision
}

// skipUnread says whether all changes of a trigger are unread. It records those that are as observed.
func (r *reconciler) skipUnread(why trigger) bool {
	// An instance with an earlier revision may be about to get one that reads more.
	program := r.programs.Current()
	if why.always || !why.onlyChildren || !r.kind.index.isSettledAt(r.key, program.Revision) {
		return false
	}
	if len(r.kind.index.throttle.throttled(r.key, time.Now())) > 0 { // the condition Responsive has to name them
		return false
	}
	observed, cache := r.controller.observed, r.controller.config.Cache
	for _, v := range why.versions {
		if observed.has(r.key, v) {
			continue
		}
		change := unread.Change{Before: cache.Version(v.uid, observed.versionOf(r.key, v.uid)), After: cache.Version(v.uid, v.resourceVersion)}
		if change.Before == nil || change.After == nil || !change.IsUnread(program) {
			return false
		}
		observed.add(r.key, v)
	}
	return true
}
