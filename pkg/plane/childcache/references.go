package childcache

import (
	"context"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

// Objects that instances only refer to have watches of metadata. So only reads fill their entries, and events remove them. The scopes in
// this file have a Reader.

// Following returns the same source, for one reflector. Referenced objects are cached until it lists or watches again. Its events must be
// passed to Changed before they cause a read. The cache may be nil.
func (c *Cache) Following(of Selection, source *cache.ListWatch) *cache.ListWatch {
	if c == nil {
		return source
	}
	of.Labels = labels.Nothing()
	closeFeed := func() {}
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			closeFeed()
			return source.ListWithContext(ctx, options)
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			closeFeed() // the server may be another one now, or restored
			events, err := source.WatchWithContext(ctx, options)
			if err == nil {
				f := c.openFeed(ctx, of)
				f.listed("", "")
				closeFeed = f.close
			}
			return events, err
		},
	}
}

// Changed forgets a referenced object, and the reads of it that are under way. The cache may be nil.
func (c *Cache) Changed(of Selection, object metav1.Object) {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, f := range c.feeds[of.Scope] {
		f.remove(of.nameOf(object))
	}
}

// Expect is called before a referenced object is read. The returned function takes the answer, which is nil after an error.
func (c *Cache) Expect(scope Scope, name Name) (answered func(*unstructured.Unstructured)) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	began, expected := c.Now(), map[*feed]*entry{}
	for _, f := range c.feedsOf(scope, name) {
		expected[f] = f.ensure(name)
	}
	return func(object *unstructured.Unstructured) {
		version, content := encode(object)
		c.mutex.Lock()
		defer c.mutex.Unlock()
		for f, e := range expected {
			// With another entry, an event has come in between. A lower version is a late answer, or one of a restored server.
			if f.entries[name] != e || version == 0 || version < e.version {
				f.remove(name)
				continue
			}
			e.version, e.confirmed = version, max(e.confirmed, began)
			c.setContent(e, content)
		}
	}
}

// encode returns the version 0 for an object that can't be cached.
func encode(object *unstructured.Unstructured) (version uint64, content []byte) {
	if object == nil {
		return 0, nil
	}
	text, err := json.Marshal(object.Object)
	if err != nil {
		return 0, nil
	}
	return versionOf(object.GetResourceVersion()), compress(text)
}

// remove needs the mutex.
func (f *feed) remove(name Name) {
	if e := f.entries[name]; e != nil {
		f.cache.setContent(e, nil)
		delete(f.entries, name)
	}
}
