package watchcache

import (
	"slices"
	"sync"
	"weak"
)

// History keeps the most recent old versions of many caches in memory. Safe for concurrent use.
type History struct {
	maxBytes int

	mutex sync.Mutex
	bytes int
	kept  []oldVersion // oldest first
	// caches are the running ones, by prefix. While its schema is replaced, a kind has more than one.
	caches map[string][]*Cache
}

// oldVersion does not keep alive what its cache has forgotten.
type oldVersion struct {
	version weak.Pointer[version]
	bytes   int
}

// NewHistory makes a history for so many bytes of decoded objects.
func NewHistory(maxBytes int) *History {
	return &History{maxBytes: maxBytes, caches: map[string][]*Cache{}}
}

func (h *History) add(v *version) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.kept = append(h.kept, oldVersion{weak.Make(v), v.bytes})
	h.bytes += v.bytes
	for h.bytes > h.maxBytes {
		if oldest := h.kept[0].version.Value(); oldest != nil {
			oldest.object.Store(nil)
		}
		h.bytes -= h.kept[0].bytes
		h.kept = h.kept[1:]
	}
}

func (h *History) register(c *Cache) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.caches[c.config.ResourcePrefix] = append(h.caches[c.config.ResourcePrefix], c)
}

func (h *History) unregister(c *Cache) {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	prefix := c.config.ResourcePrefix
	h.caches[prefix] = slices.DeleteFunc(h.caches[prefix], func(other *Cache) bool { return other == c })
	if len(h.caches[prefix]) == 0 {
		delete(h.caches, prefix)
	}
}

func (h *History) cachesOf(prefix string) []*Cache {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	return slices.Clone(h.caches[prefix])
}
