package childcache

import (
	"container/list"
	"context"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Selection is what one watch is about.
type Selection struct {
	Scope
	// Namespace is empty for all.
	Namespace string
	Labels    labels.Selector
	// SpansWorkspaces says that kcp names the workspace of each object.
	SpansWorkspaces bool
	// OnePage asks for all objects in one answer.
	OnePage bool
}

func (s Selection) nameOf(object metav1.Object) Name {
	name := Name{Namespace: object.GetNamespace(), Name: object.GetName()}
	if s.SpansWorkspaces {
		name.Cluster = object.GetAnnotations()[v1alpha1.AnnotationCluster]
	}
	return name
}

// selects says whether the watch will tell of the object's next change.
func (s Selection) selects(name Name, object metav1.Object) bool {
	return s.nameOf(object) == name && s.Labels.Matches(labels.Set(object.GetLabels()))
}

// feed has the objects of one list, for as long as watches follow it without a break.
type feed struct {
	Selection
	cache *Cache
	began Moment
	// source is set before completed, and stays nil for the objects that instances refer to.
	source *source
	// open ends with the feed.
	open   context.Context
	cancel context.CancelFunc

	// The cache's mutex guards the rest.
	entries map[Name]*entry // nil once the feed is closed
	// position is the version up to which all changes have arrived; 0 during the list.
	position  uint64
	completed Moment // when the list has ended; 0 until then
	kind      string
	listedAt  time.Time // when the list has last made progress, or the last audit has ended
	audit     *audit    // nil unless one runs
}

// entry outlives the eviction of its content, so that nothing older can take its place.
type entry struct {
	version uint64
	content []byte // nil if that of this version isn't there
	use     *list.Element
	// changed is when version was set. confirmed is when the last call began that has returned the object, and doubted when the last
	// one ended that has not.
	changed, confirmed, doubted Moment
}

// openFeed must be called before the list begins.
func (c *Cache) openFeed(ctx context.Context, of Selection) *feed {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	f := &feed{Selection: of, cache: c, began: c.Now(), entries: map[Name]*entry{}, listedAt: time.Now()}
	f.open, f.cancel = context.WithCancel(ctx)
	context.AfterFunc(f.open, f.close)
	c.feeds[of.Scope] = append(c.feeds[of.Scope], f)
	return f
}

func (f *feed) close() {
	c := f.cache
	c.mutex.Lock()
	defer c.mutex.Unlock()
	f.cancel()
	for _, e := range f.entries {
		c.setContent(e, nil)
	}
	f.entries = nil
	if c.feeds[f.Scope] = slices.DeleteFunc(c.feeds[f.Scope], func(other *feed) bool { return other == f }); len(c.feeds[f.Scope]) == 0 {
		delete(c.feeds, f.Scope)
	}
}

func (f *feed) listed(kind, resourceVersion string) {
	f.cache.mutex.Lock()
	defer f.cache.mutex.Unlock()
	f.kind, f.position, f.completed = kind, versionOf(resourceVersion), f.cache.Now()
}

// deliver takes an item of the list, or an event. text is nil for a deletion.
func (f *feed) deliver(object metav1.Object, text []byte) {
	name, version := f.nameOf(object), versionOf(object.GetResourceVersion())
	var content []byte
	if text != nil {
		content = compress(text)
	}
	f.cache.mutex.Lock()
	defer f.cache.mutex.Unlock()
	switch e := f.entries[name]; {
	case f.entries == nil:
	case version == 0:
		f.doubt(name)
	case text != nil:
		f.keepChange(e, versionKey{object.GetUID(), version}, content)
		f.advance(name, version, content)
	case e != nil && e.version <= version:
		f.cache.setContent(e, nil)
		delete(f.entries, name)
	}
	if f.audit != nil {
		f.audit.told.Insert(name)
	}
	if f.hasListed() {
		f.position = max(f.position, version)
	} else {
		f.listedAt = time.Now()
	}
}

// The mutex is held for the following methods.

func (f *feed) hasListed() bool { return f.completed > 0 }

func (f *feed) ensure(name Name) *entry {
	if f.entries[name] == nil {
		f.entries[name] = &entry{}
	}
	return f.entries[name]
}

// advance never goes back. content may be nil.
func (f *feed) advance(name Name, version uint64, content []byte) *entry {
	e := f.ensure(name)
	if version > e.version || version == e.version && e.content == nil {
		e.version, e.changed = version, f.cache.Now()
		f.cache.setContent(e, content)
	}
	return e
}

func (f *feed) answered(name Name, began Moment, version uint64, content []byte) {
	if !f.hasListed() || began < f.completed {
		content = nil // the object may have gone before the list, and then no event follows
	}
	switch e := f.entries[name]; {
	case e == nil && version <= f.position: // it has gone meanwhile
	case version == 0, e != nil && version < e.version && e.changed < began: // the server was restored
		f.doubt(name)
	default:
		if e != nil && e.changed < began && version == e.version && content != nil {
			f.cache.setContent(e, content) // a new default changes no version
		}
		e = f.advance(name, version, content)
		e.confirmed = max(e.confirmed, began)
	}
}

func (f *feed) doubt(name Name) {
	if f.entries[name] != nil || !f.hasListed() {
		f.ensure(name).doubted = f.cache.Now()
	}
}
