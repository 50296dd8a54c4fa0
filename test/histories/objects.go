package histories

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"maps"
	"path"
	"slices"
	"strconv"
	"sync"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// place is a plane, a part of krop's storage, or where the operator keeps its databases.
type place string

const (
	inStore        place = "store"
	inLedger       place = "ledger"
	inReservations place = "reservations"
	outside        place = "outside"
	onHost         place = "host"
	atProvider     place = "provider"
	atConsumer     place = "consumer"
)

func (p place) isStorage() bool { return p == inStore || p == inLedger || p == inReservations }

type key struct {
	place                     place
	resource, namespace, name string
}

func (k key) String() string { return path.Join(string(k.place), k.resource, k.namespace, k.name) }

// entry is one version of an object. It is never changed, so states can share it.
type entry struct {
	object *unstructured.Unstructured // nil once it is gone
	// births counts the objects that have had this key.
	births      int
	fingerprint uint64
}

func newEntry(at key, object *unstructured.Unstructured, births int) entry {
	if at.place == inLedger || at.place == inReservations {
		births = 0 // records have no identity
	}
	if object == nil && births == 0 {
		return entry{}
	}
	content := []any{at.String(), births}
	if object != nil {
		content = append(content, object.Object)
	}
	return entry{object, births, fingerprintOf(content)}
}

type objects map[key]entry

// keys lists the existing objects of a place in a fixed order. An empty resource selects all.
func (o objects) keys(in place, resource string) (found []key) {
	for at, e := range o {
		if e.object != nil && at.place == in && at.resource == cmp.Or(resource, at.resource) {
			found = append(found, at)
		}
	}
	slices.SortFunc(found, func(a, b key) int {
		return cmp.Or(cmp.Compare(a.resource, b.resource), cmp.Compare(a.namespace, b.namespace), cmp.Compare(a.name, b.name))
	})
	return found
}

// memory has the objects while an event happens, and logs the writes. Safe for concurrent use.
type memory struct {
	mutex   sync.Mutex
	objects objects
	log     []write
	version int
}

func (m *memory) load(from objects) {
	m.objects, m.log = objects{}, nil
	maps.Copy(m.objects, from)
}

// get returns a copy; nil if there is no such object.
func (m *memory) get(at key) *unstructured.Unstructured { return m.entry(at).object.DeepCopy() }

func (m *memory) entry(at key) entry {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.objects[at]
}

func (m *memory) keys(in place, resource string) []key {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	return m.objects.keys(in, resource)
}

// nextUID depends on nothing but the key's own past, so that different orders of events can lead to the same state.
func (m *memory) nextUID(at key) types.UID {
	return types.UID(fmt.Sprintf("%08x-0000-4000-8000-%012d", crc32.ChecksumIEEE([]byte(at.String())), m.entry(at).births+1))
}

// put gives the object its next resourceVersion, and stores a copy. nil removes the object.
func (m *memory) put(how verb, at key, object *unstructured.Unstructured) {
	m.mutex.Lock()
	defer m.mutex.Unlock()
	before := m.objects[at]
	births := before.births
	if object != nil {
		m.version++
		object.SetResourceVersion(strconv.Itoa(m.version))
		if before.object == nil {
			births++
		}
	}
	after := newEntry(at, object.DeepCopy(), births)
	m.objects[at] = after
	if after.fingerprint != before.fingerprint {
		m.log = append(m.log, write{how, at, after})
	}
}
