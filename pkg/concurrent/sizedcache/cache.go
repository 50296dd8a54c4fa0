// Package sizedcache is a cache that is bounded by the size of its values, and not by their number.
package sizedcache

import (
	"sync"

	"k8s.io/utils/lru"
)

// Cache has the values that were used last. Safe for concurrent use.
type Cache[K comparable, V any] struct {
	sizeOf func(V) int
	most   int

	mutex   sync.Mutex
	entries *lru.Cache
	size    int
}

// New makes an empty cache, whose values may have the size most together.
func New[K comparable, V any](most int, sizeOf func(V) int) *Cache[K, V] {
	c := &Cache[K, V]{sizeOf: sizeOf, most: most}
	c.entries = lru.NewWithEvictionFunc(0, func(_ lru.Key, value any) { c.size -= sizeOf(value.(V)) })
	return c
}

// Get returns a value, which counts as a use.
func (c *Cache[K, V]) Get(key K) (value V, found bool) {
	entry, found := c.entries.Get(key)
	if found {
		value = entry.(V)
	}
	return value, found
}

// Put replaces a value. One that is larger than the cache is not kept, and displaces no other.
func (c *Cache[K, V]) Put(key K, value V) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.entries.Remove(key)
	size := c.sizeOf(value)
	if size > c.most {
		return
	}
	c.entries.Add(key, value)
	for c.size += size; c.size > c.most; {
		c.entries.RemoveOldest()
	}
}

// Remove forgets a value.
func (c *Cache[K, V]) Remove(key K) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.entries.Remove(key)
}

// Size is that of all values together.
func (c *Cache[K, V]) Size() int {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return c.size
}
