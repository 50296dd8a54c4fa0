package reservation

import (
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// entryBytes is for an entry and its slots in both maps, and partBytes for a part of its location, each without texts. A test compares
	// them with the real heap.
	entryBytes, partBytes = 472, 80
	// anyName is the key of all wildcards, since they can overlap with any name.
	anyName = "*"
)

// index has the holders of one kind by name. Safe for concurrent use.
type index struct {
	reading reading

	mutex    sync.RWMutex
	byObject map[types.NamespacedName][]indexed
	// byName points into the slices of byObject.
	byName map[string][]*indexed
	bytes  int64
}

// indexed is a holder with its location in a slice. The smallest map takes more than all the rest.
type indexed struct {
	withoutLocation holder
	location        []part
}

type part struct {
	field string
	at    parent
}

func newIndex(by reading) *index {
	return &index{reading: by, byObject: map[types.NamespacedName][]indexed{}, byName: map[string][]*indexed{}}
}

func (x *index) put(object *unstructured.Unstructured) {
	externals := x.reading.externalsOf(object)
	entries := make([]indexed, len(externals))
	for i, external := range externals {
		entries[i] = indexedOf(holderOf(object, external))
	}
	x.replace(object, entries)
}

func (x *index) replace(object *unstructured.Unstructured, entries []indexed) {
	key := types.NamespacedName{Namespace: object.GetNamespace(), Name: object.GetName()}
	x.mutex.Lock()
	defer x.mutex.Unlock()
	for i := range x.byObject[key] {
		old := &x.byObject[key][i]
		name := old.indexKey()
		x.bytes -= old.bytesAt(key)
		x.byName[name] = slices.DeleteFunc(x.byName[name], func(e *indexed) bool { return e == old })
		if len(x.byName[name]) == 0 {
			delete(x.byName, name)
		}
	}
	delete(x.byObject, key)
	for i := range entries {
		next := &entries[i]
		x.bytes += next.bytesAt(key)
		x.byName[next.indexKey()] = append(x.byName[next.indexKey()], next)
		x.byObject[key] = entries
	}
}

// overlapping returns the holders whose names overlap with one. Only a wildcard is compared with all of them.
func (x *index) overlapping(external External) (found []holder) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	found = appendOverlapping(found, external, x.byName[anyName])
	if !external.IsWildcard && external.Name != anyName {
		return appendOverlapping(found, external, x.byName[external.Name])
	}
	for name, entries := range x.byName {
		if name != anyName && external.covers(name) {
			found = appendOverlapping(found, external, entries)
		}
	}
	return found
}

func appendOverlapping(found []holder, external External, candidates []*indexed) []holder {
	for _, candidate := range candidates {
		if other := candidate.holder(); external.overlaps(other.External) {
			found = append(found, other)
		}
	}
	return found
}

func (x *index) size() int64 {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	return x.bytes
}

func indexedOf(h holder) indexed {
	location := make([]part, 0, len(h.Location))
	for field, at := range h.Location {
		location = append(location, part{field, at})
	}
	h.Location = nil
	return indexed{h, location}
}

func (e *indexed) holder() holder {
	h := e.withoutLocation
	h.Location = make(map[string]parent, len(e.location))
	for _, each := range e.location {
		h.Location[each.field] = each.at
	}
	return h
}

func (e *indexed) indexKey() string {
	if e.withoutLocation.IsWildcard {
		return anyName
	}
	return e.withoutLocation.Name
}

func (e *indexed) bytesAt(key types.NamespacedName) int64 {
	h := &e.withoutLocation
	size := entryBytes + len(key.Namespace) + len(key.Name) + len(h.Kind) + len(h.Field) + len(h.Config) + len(h.Name)
	size += len(h.consumer) + len(h.uid) + len(h.handedTo) + len(h.instance)
	for _, each := range e.location {
		size += partBytes + len(each.field) + len(each.at.Value) + len(each.at.Reference) + len(each.at.Selector)
	}
	return int64(size)
}
