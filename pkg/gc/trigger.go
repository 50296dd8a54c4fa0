package gc

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/resourceversion"
)

// maxVersions bounds the number of objects in a trigger. If more have changed, the instance gets a pass without comparing them.
const maxVersions = 64

// trigger says why an instance needs a pass, and how urgent that is.
type trigger struct {
	// always asks for a pass even if the last one has observed all versions.
	always bool
	// background triggers have the lower priority.
	background bool
	// bulk passes come by the hundred, and no consumer waits for them.
	bulk bool
	// versions of objects that have changed, the latest of each. If the last pass has observed all of them, there is nothing to
	// reconcile.
	versions []version
	// onlyChildren says that there is no other reason than new versions of children.
	onlyChildren bool
}

var (
	// event is for events that need a pass in any case, such as a deletion or a new binding.
	event = trigger{always: true}
	// resync is for everything that is not urgent: retries, a start, changes of objects that instances refer to.
	resync = trigger{always: true, background: true}
	// bulkResync is for rollouts and the periodic resync.
	bulkResync = trigger{always: true, background: true, bulk: true}
	// labelCheck only checks the labels of the stored instance.
	labelCheck = trigger{background: true}
)

func changed(v version) trigger { return trigger{versions: []version{v}} }

// And merges two triggers into one.
func (t trigger) And(other trigger) trigger {
	both := trigger{always: t.always || other.always, background: t.background && other.background, bulk: t.bulk && other.bulk}
	if both.always {
		return both
	}
	both.onlyChildren = t.onlyChildren && other.onlyChildren
	both.versions = slices.Clone(t.versions)
	for _, v := range other.versions {
		both.versions = withLatest(both.versions, v)
	}
	if len(both.versions) > maxVersions {
		both.always, both.versions = true, nil
	}
	return both
}

// IsBackground implements fairqueue.Trigger.
func (t trigger) IsBackground() bool { return t.background }

// IsBulk implements fairqueue.Trigger.
func (t trigger) IsBulk() bool { return t.bulk }

// withLatest adds a version, unless there is a later one of the same object.
func withLatest(versions []version, added version) []version {
	for i, v := range versions {
		if v.uid != added.uid {
			continue
		}
		order, err := resourceversion.CompareResourceVersion(v.resourceVersion, added.resourceVersion)
		if err == nil && order < 0 {
			versions[i] = added
		}
		if err == nil {
			return versions
		}
	}
	return append(versions, added)
}
