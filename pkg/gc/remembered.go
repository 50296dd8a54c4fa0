package gc

import (
	"encoding/json"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/internal/concurrent/sizedcache"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Children become ready one after the other, and each event would have all of them read. So the controller remembers the children of
// the instances that were active last, and a pass only reads those that its events are about. Whoever uses this holds the instance's lock.

const (
	// maxRememberedBytes is room for the children of some hundred small instances.
	maxRememberedBytes = 4 << 20
	// rememberedOverhead is what a child takes beside its JSON.
	rememberedOverhead = 300
	// rememberedFor is the time after which a pass reads all children again, in case an event was lost.
	rememberedFor = 30 * time.Second
)

type seenChildren = map[v1alpha1.ObjectKey]*unstructured.Unstructured

// rememberedChild is kept as JSON, which takes less memory.
type rememberedChild struct {
	key     v1alpha1.ObjectKey
	uid     types.UID
	encoded []byte
}

// remembrance has the children of one instance as they were last read or written.
type remembrance struct {
	children []rememberedChild
	// instance is the version whose status describes them.
	instance version
	// since is when all of them were read.
	since time.Time
}

func (r remembrance) size() (bytes int) {
	for _, child := range r.children {
		bytes += len(child.encoded) + rememberedOverhead
	}
	return bytes
}

// rememberedChildren has the remembrances of all instances. Safe for concurrent use.
type rememberedChildren struct {
	cache *sizedcache.Cache[v1alpha1.InstanceKey, remembrance]
}

func newRememberedChildren() rememberedChildren {
	return rememberedChildren{sizedcache.New[v1alpha1.InstanceKey](maxRememberedBytes, remembrance.size)}
}

// put replaces what is remembered of an instance. Of large children, it keeps as many as take half of the room.
func (r rememberedChildren) put(of v1alpha1.InstanceKey, instance version, seen seenChildren, since time.Time) {
	all, room := remembrance{instance: instance, since: since}, maxRememberedBytes/2
	for key, child := range seen {
		encoded, err := json.Marshal(child.Object)
		if room -= len(encoded) + rememberedOverhead; err != nil || room < 0 {
			break
		}
		all.children = append(all.children, rememberedChild{key: key, uid: child.GetUID(), encoded: encoded})
	}
	if r.forget(of); len(all.children) > 0 {
		r.cache.Put(of, all)
	}
}

func (r rememberedChildren) forget(of v1alpha1.InstanceKey) { r.cache.Remove(of) }

// take returns the children that the trigger is not about, and when they were read. There are none unless remembered children are all
// that has changed. It forgets them: if the pass fails, its events are not repeated.
func (r rememberedChildren) take(of v1alpha1.InstanceKey, instance version, why trigger) (unchanged seenChildren, since time.Time) {
	all, _ := r.cache.Get(of)
	r.forget(of)
	isUnknown := func(v version) bool {
		return v.uid != instance.uid && !slices.ContainsFunc(all.children, func(child rememberedChild) bool { return child.uid == v.uid })
	}
	if why.always || all.instance != instance || time.Since(all.since) > rememberedFor || slices.ContainsFunc(why.versions, isUnknown) {
		return nil, time.Now()
	}
	unchanged = make(seenChildren, len(all.children))
	for _, child := range all.children {
		object := &unstructured.Unstructured{}
		isChanged := slices.ContainsFunc(why.versions, func(v version) bool { return v.uid == child.uid })
		if !isChanged && utiljson.Unmarshal(child.encoded, &object.Object) == nil {
			unchanged[child.key] = object
		}
	}
	return unchanged, all.since
}
