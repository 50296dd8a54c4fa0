package reservation

import (
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

const (
	// holderBytes estimates a holder and its entries in maps, without their texts.
	holderBytes = 1 << 10
	// anyName is the key of all wildcards, since they can overlap with any name.
	anyName = "*"
)

// index has the holders of one kind by name. Safe for concurrent use.
type index struct {
	reading reading

	mutex    sync.RWMutex
	byObject map[types.NamespacedName][]holder
	byName   map[string]sets.Set[types.NamespacedName]
	bytes    int64
}

func newIndex(by reading) *index {
	return &index{reading: by, byObject: map[types.NamespacedName][]holder{}, byName: map[string]sets.Set[types.NamespacedName]{}}
}

func (x *index) put(object *unstructured.Unstructured) {
	var holders []holder
	for _, external := range x.reading.externalsOf(object) {
		holders = append(holders, holderOf(object, external))
	}
	x.replace(object, holders)
}

func (x *index) replace(object *unstructured.Unstructured, holders []holder) {
	key := types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	for _, old := range x.byObject[key] {
		x.bytes -= old.bytesAt(key)
		x.byName[old.indexKey()].Delete(key)
		if len(x.byName[old.indexKey()]) == 0 {
			delete(x.byName, old.indexKey())
		}
	}
	delete(x.byObject, key)
	for _, h := range holders {
		x.bytes += h.bytesAt(key)
		if x.byName[h.indexKey()] == nil {
			x.byName[h.indexKey()] = sets.New[types.NamespacedName]()
		}
		x.byName[h.indexKey()].Insert(key)
		x.byObject[key] = holders
	}
}

// overlapping returns the holders whose names overlap with one. Only a wildcard is compared with all of them.
func (x *index) overlapping(external External) (found []holder) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	candidates := x.byName[external.Name].Union(x.byName[anyName])
	if external.IsWildcard {
		candidates = sets.KeySet(x.byObject)
	}
	for key := range candidates {
		for _, other := range x.byObject[key] {
			if external.overlaps(other.External) {
				found = append(found, other)
			}
		}
	}
	return found
}

func (x *index) size() int64 {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	return x.bytes
}

func (h holder) indexKey() string {
	if h.IsWildcard {
		return anyName
	}
	return h.Name
}

func (h holder) bytesAt(key types.NamespacedName) int64 {
	size := holderBytes + len(key.Namespace) + len(key.Name) + len(h.Kind) + len(h.Field) + len(h.Config) + len(h.Name) + len(h.consumer) + len(h.handedTo) + len(h.instance)
	for field, at := range h.Location {
		size += len(field) + len(at.Value) + len(at.Reference) + len(at.Selector)
	}
	return int64(size)
}
