package childcache

import (
	"container/list"
	"encoding/json"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/klauspost/compress/snappy"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// DefaultBytes is room for over 50,000 small children.
	DefaultBytes = 128 << 20
	// maxObjectBytes keeps a few large objects from displacing thousands.
	maxObjectBytes = 256 << 10
	// entryBytes is what an object takes beside its content.
	entryBytes = 256
	// stalledList is the silence after which a list is not worth waiting for.
	stalledList = 10 * time.Second
)

// Moment orders what happens in this process. resourceVersions can only be compared within one watch.
type Moment uint64

// Scope is a resource as one user sees it on one server. Each export, shard and connection to a host has its own.
type Scope struct {
	Server string
	GVR    schema.GroupVersionResource
	// Reader is the export whose instances refer to the objects; zero for children.
	Reader v1alpha1.ExportKey
}

// Name is an object within a scope. Cluster is empty unless the scope spans workspaces.
type Name struct{ Cluster, Namespace, Name string }

// Cache is safe for concurrent use.
type Cache struct {
	most  int
	clock atomic.Uint64

	mutex sync.Mutex
	// feeds has several for a scope if they are of different namespaces, or while one watch replaces another.
	feeds     map[Scope][]*feed
	used      list.List // of the entries with content, the last used first
	size      int
	instances *lru.Cache // UID -> baseline
	versions  *lru.Cache // versionKey -> keptVersion
	// startRevision is one that krop's storage had reached before started.
	startRevision uint64
	started       Moment
}

// New makes a cache for so many bytes; nil if that is none.
func New(bytes int) *Cache {
	registerMetrics()
	if bytes <= 0 {
		return nil
	}
	return &Cache{most: bytes, feeds: map[Scope][]*feed{}, instances: lru.New(maxInstances), versions: lru.New(maxVersions)}
}

// Now is later than all moments before.
func (c *Cache) Now() Moment { return Moment(c.clock.Add(1)) }

// Get returns a copy of an object as it was at since, or later; nil for a miss.
func (c *Cache) Get(scope Scope, name Name, since Moment) *unstructured.Unstructured {
	content, kind := c.find(scope, name, since)
	object := decode(content, scope, kind)
	if object == nil {
		reads.WithLabelValues("miss").Inc()
		return nil
	}
	reads.WithLabelValues("hit").Inc()
	return object
}

// decode returns nil if there is no content.
func decode(content []byte, scope Scope, kind string) *unstructured.Unstructured {
	object := &unstructured.Unstructured{}
	if text, err := snappy.Decode(nil, content); err != nil || utiljson.Unmarshal(text, &object.Object) != nil {
		return nil
	}
	if object.GetKind() == "" { // as in lists of built-in kinds
		object.SetGroupVersionKind(scope.GVR.GroupVersion().WithKind(kind))
	}
	return object
}

// find only hits if all watches of the object agree, since any of them may end next.
func (c *Cache) find(scope Scope, name Name, since Moment) (content []byte, kind string) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	var found *entry
	feeds := c.feedsOf(scope, name)
	for _, f := range feeds {
		if !f.hasListed() {
			continue
		}
		e := f.entries[name]
		if e == nil || e.content == nil || max(f.began, e.confirmed) < max(since, e.doubted) || found != nil && found.version != e.version {
			return nil, ""
		}
		found, kind = e, f.kind
	}
	if found == nil {
		return nil, ""
	}
	for _, f := range feeds {
		f.advance(name, found.version, nil)
	}
	c.used.MoveToFront(found.use)
	return found.content, kind
}

func (c *Cache) feedsOf(scope Scope, name Name) []*feed {
	return slices.DeleteFunc(slices.Clone(c.feeds[scope]), func(f *feed) bool { return f.Namespace != "" && f.Namespace != name.Namespace })
}

// Answered takes the result of a call. If that is nil, as after an error or a delete, only a later answer makes the object a hit again.
func (c *Cache) Answered(scope Scope, name Name, began Moment, object *unstructured.Unstructured) {
	var content []byte
	if object != nil && c.isWatched(scope, name, object) {
		if text, err := json.Marshal(object.Object); err == nil {
			content = compress(text)
		}
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, f := range c.feedsOf(scope, name) {
		if object != nil && f.selects(name, object) {
			f.answered(name, began, versionOf(object.GetResourceVersion()), content)
		} else {
			f.doubt(name)
		}
	}
}

func (c *Cache) isWatched(scope Scope, name Name, object *unstructured.Unstructured) bool {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	return slices.ContainsFunc(c.feeds[scope], func(f *feed) bool { return f.selects(name, object) })
}

// Drop forgets all objects of a server, and has its watches list again. The cache may be nil.
func (c *Cache) Drop(server string) {
	if c == nil {
		return
	}
	for _, f := range c.feedsWhere(func(f *feed) bool { return f.Server == server }) {
		f.close()
	}
}

// Audit compares the watches that cover a blueprint's children of a resource with a new list, if their last one is older than age. A watch
// that has lost an event is replaced. It doesn't wait for that.
func (c *Cache) Audit(gvr schema.GroupVersionResource, blueprintLabel string, age time.Duration) {
	if c == nil {
		return
	}
	children := labels.Set{v1alpha1.LabelBlueprint: blueprintLabel}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, feeds := range c.feeds {
		for _, f := range feeds {
			if !f.hasListed() || f.source == nil || f.GVR != gvr {
				continue
			}
			if f.Labels.Matches(children) && len(f.entries) > 0 && f.audit == nil && time.Since(f.listedAt) >= age {
				f.beginAudit()
			}
		}
	}
}

// IsListing says whether a list is about to add objects.
func (c *Cache) IsListing() bool {
	return len(c.feedsWhere(func(f *feed) bool { return !f.hasListed() && time.Since(f.listedAt) < stalledList })) > 0
}

func (c *Cache) feedsWhere(holds func(*feed) bool) (found []*feed) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, feeds := range c.feeds {
		for _, f := range feeds {
			if holds(f) {
				found = append(found, f)
			}
		}
	}
	return found
}

// setContent evicts the content that was used least recently. The mutex is held.
func (c *Cache) setContent(e *entry, content []byte) {
	if e.content != nil {
		c.used.Remove(e.use)
		c.grow(-cap(e.content) - entryBytes)
	}
	if e.content, e.use = content, nil; content == nil {
		return
	}
	e.use = c.used.PushFront(e)
	for c.grow(cap(content) + entryBytes); c.size > c.most; {
		c.setContent(c.used.Back().Value.(*entry), nil)
	}
}

func (c *Cache) grow(by int) {
	c.size += by
	cachedBytes.Add(float64(by))
}

// compress returns nil for an object that is too large.
func compress(text []byte) []byte {
	if len(text) > maxObjectBytes {
		return nil
	}
	return slices.Clone(snappy.Encode(nil, text)) // without the encoder's spare room
}

// versionOf is 0 if a resourceVersion is no number. Such objects are not cached.
func versionOf(resourceVersion string) uint64 {
	version, err := strconv.ParseUint(resourceVersion, 10, 64)
	if err != nil {
		return 0
	}
	return version
}
