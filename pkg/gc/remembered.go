package gc

import (
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	utiljson "k8s.io/apimachinery/pkg/util/json"

	"go.opendefense.cloud/krop/internal/sizedcache"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Children become ready one after the other, and each event would have all of them read. So the controller remembers the children of
// the instances that were active last, and a pass only reads those that its events are about. Whoever uses this holds the instance's lock.

const (
	// maxRememberedBytes is room for the children of some hundred small instances.
	maxRememberedBytes = 4 << 20
	// rememberedOverhead is what a child takes beside its JSON.
	rememberedOverhead = 300
)

type seenChildren = map[v1alpha1.ObjectKey]*unstructured.Unstructured

// rememberedChild is kept as JSON, which takes a fifth of the memory.
type rememberedChild struct {
	key     v1alpha1.ObjectKey
	uid     types.UID
	encoded []byte
}

// rememberedChildren has the children of instances as they were last read or written. Safe for concurrent use.
type rememberedChildren struct {
	cache *sizedcache.Cache[v1alpha1.InstanceKey, []rememberedChild]
}

func newRememberedChildren() rememberedChildren {
	return rememberedChildren{sizedcache.New[v1alpha1.InstanceKey](maxRememberedBytes, func(all []rememberedChild) (size int) {
		for _, child := range all {
			size += len(child.encoded) + rememberedOverhead
		}
		return size
	})}
}

// put replaces what is remembered of an instance. Of large children, it keeps as many as take half of the room.
func (r rememberedChildren) put(of v1alpha1.InstanceKey, seen seenChildren) {
	all, room := make([]rememberedChild, 0, len(seen)), maxRememberedBytes/2
	for key, child := range seen {
		encoded, err := json.Marshal(child.Object)
		if room -= len(encoded) + rememberedOverhead; err != nil || room < 0 {
			break
		}
		all = append(all, rememberedChild{key: key, uid: child.GetUID(), encoded: encoded})
	}
	if len(all) == 0 {
		r.forget(of)
		return
	}
	r.cache.Put(of, all)
}

func (r rememberedChildren) forget(of v1alpha1.InstanceKey) { r.cache.Remove(of) }

// take returns the children that the trigger is not about, and forgets all: if the pass fails, its events are not repeated.
func (r rememberedChildren) take(of v1alpha1.InstanceKey, why trigger) seenChildren {
	all, found := r.cache.Get(of)
	r.forget(of)
	if !found || why.always {
		return nil
	}
	unchanged := make(seenChildren, len(all))
	for _, child := range all {
		object := &unstructured.Unstructured{}
		isChanged := slices.ContainsFunc(why.versions, func(v version) bool { return v.uid == child.uid })
		if !isChanged && utiljson.Unmarshal(child.encoded, &object.Object) == nil {
			unchanged[child.key] = object
		}
	}
	return unchanged
}
