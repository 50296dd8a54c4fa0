package watchcache

import (
	"sync"

	"k8s.io/apimachinery/pkg/runtime"
)

// currentVersions knows the latest version of each object, and hands those that are replaced to the history.
type currentVersions struct {
	history *History

	mutex sync.Mutex
	byKey map[string]*version // nil until the first list
	// peakBytes is the most that bytes ever was, and so bounds a list of any revision that the cache has seen.
	bytes, peakBytes int
}

// get is nil if there is no such object.
func (c *currentVersions) get(key string) runtime.Object {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if v := c.byKey[key]; v != nil {
		return v.inMemory()
	}
	return nil
}

func (c *currentVersions) peak() (bytes int, isKnown bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.peakBytes, c.byKey != nil
}

func (c *currentVersions) replaceAll(entries []entry) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, old := range c.byKey {
		c.history.add(old)
	}
	c.byKey, c.bytes = make(map[string]*version, len(entries)), 0
	for _, listed := range entries {
		c.add(listed.version)
	}
}

// record takes the version of an event, which nobody else has seen yet.
func (c *currentVersions) record(next *version, isDeleted bool) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if old := c.byKey[next.key]; old != nil {
		old.lastRevision.Store(max(old.revision, next.revision-1))
		delete(c.byKey, old.key)
		c.bytes -= old.bytes
		c.history.add(old)
	}
	if isDeleted {
		next.object.Store(nil) // watchers get the version before the deletion
		return
	}
	c.add(next)
}

func (c *currentVersions) add(v *version) {
	c.byKey[v.key] = v
	c.bytes += v.bytes
	c.peakBytes = max(c.peakBytes, c.bytes)
}
