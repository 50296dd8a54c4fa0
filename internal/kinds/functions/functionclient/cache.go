package functionclient

import (
	"crypto/sha256"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent/sizedcache"
)

const (
	// entryBytes is what an entry takes beside its answer.
	entryBytes = 300
	// maxTTL bounds the time for which a function can have its answer kept.
	maxTTL = 24 * time.Hour
)

// cacheKey names a call. No consumer gets an answer that was given for another.
type cacheKey struct {
	connection uint64
	consumer   logicalcluster.Name
	// call is the hash of the pipeline's call, which stands for the observed state. rest is that of the rest of the request.
	call string
	rest [sha256.Size]byte
}

// cached is an encoded answer.
type cached struct {
	answer  []byte
	expires time.Time
}

// Cache has answers until their ttl has passed, or until newer ones need the room. A nil Cache has none. Safe for concurrent use.
type Cache struct {
	entries *sizedcache.Cache[cacheKey, cached]
}

// NewCache makes an empty cache.
func NewCache(limits budget.Limits) *Cache {
	return &Cache{entries: sizedcache.New[cacheKey](limits.Of(budget.FunctionCacheBytes), cached.size)}
}

func (e cached) size() int { return len(e.answer) + entryBytes }

func (c *Cache) get(key cacheKey) (_ cached, found bool) {
	if c == nil {
		return cached{}, false
	}
	entry, found := c.entries.Get(key)
	if found && time.Now().Before(entry.expires) {
		return entry, true
	}
	c.entries.Remove(key)
	return cached{}, false
}

func (c *Cache) put(key cacheKey, entry cached) {
	if c != nil {
		c.entries.Put(key, entry)
	}
}
