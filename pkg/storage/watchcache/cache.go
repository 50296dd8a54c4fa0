package watchcache

import (
	"context"
	"reflect"
	"strconv"
	"weak"

	"golang.org/x/sync/semaphore"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
	"k8s.io/apiserver/pkg/storage/cacher"
)

// Cache is the storage of one kind behind a watch cache. Objects of lists, of watches and of a get with a resourceVersion are read-only.
// Safe for concurrent use once it is started.
type Cache struct {
	storage.Interface // the delegator, whose reads yield entries

	config     cacher.Config // as for the objects themselves
	raw        storage.Interface
	entries    *cacher.Cacher
	delegator  *cacher.CacheDelegator
	current    currentVersions
	references *references
	// earlyLists bounds the lists during the first load, each of which decodes its own copy.
	earlyLists *semaphore.Weighted
	running    context.Context
	stop       context.CancelFunc
}

// New makes a cache. The config has no storage and no indexes. Call Source, and then Start.
func New(config cacher.Config, history *History) *Cache {
	running, stop := context.WithCancel(context.Background())
	return &Cache{
		config: config, current: currentVersions{history: history}, running: running, stop: stop,
		references: &references{versions: map[string]weak.Pointer[version]{}}, earlyLists: semaphore.NewWeighted(maxEarlyLists),
	}
}

// Source puts the cache in front of raw, which uses its Decoder. It returns the storage that Start needs, which the caller may wrap.
func (c *Cache) Source(raw storage.Interface) storage.Interface {
	c.raw = raw
	return &source{etcdEntries{raw, c}, decodedValues{}}
}

// Start begins to fill the cache.
func (c *Cache) Start(source storage.Interface) (err error) {
	config := c.config
	config.Storage, config.Codec = source, unstructured.UnstructuredJSONScheme
	config.NewFunc, config.NewListFunc = newEntry, newEntryList
	config.KeyFunc, config.GetAttrsFunc = keyOfEntry, attrsOfEntry
	config.IndexerFuncs = storage.IndexerFuncs{workspaceField: c.workspaceOfEntry}
	if c.entries, err = cacher.NewCacherFromConfig(config); err != nil {
		return err
	}
	c.delegator = cacher.NewCacheDelegator(c.entries, etcdEntries{c.raw, c})
	c.Interface = c.delegator
	c.current.history.register(c)
	return nil
}

// Stop ends all watches, and a load in progress.
func (c *Cache) Stop() {
	c.current.history.unregister(c)
	c.delegator.Stop()
	c.entries.Stop()
	c.stop()
}

// Len is the number of objects that are cached now.
func (c *Cache) Len(ctx context.Context) (int, error) {
	var all entryList
	err := c.entries.GetList(ctx, c.config.ResourcePrefix, storage.ListOptions{ResourceVersion: "0", Predicate: storage.Everything, Recursive: true}, &all)
	return len(all.Items), err
}

// Get implements storage.Interface.
func (c *Cache) Get(ctx context.Context, key string, opts storage.GetOptions, into runtime.Object) error {
	if opts.ResourceVersion == "" || !c.entries.Ready() {
		return c.raw.Get(ctx, key, opts, into)
	}
	var found entry
	if err := c.entries.Get(ctx, key, opts, &found); err != nil {
		return err
	}
	if found.version == nil { // with IgnoreNotFound
		return runtime.SetZeroValue(into)
	}
	object := found.version.inMemory()
	if object == nil {
		return c.raw.Get(ctx, key, opts, into)
	}
	reflect.ValueOf(into).Elem().Set(reflect.ValueOf(object).Elem())
	return nil
}

// GetList implements storage.Interface.
func (c *Cache) GetList(ctx context.Context, key string, opts storage.ListOptions, list runtime.Object) (err error) {
	var entries entryList
	selected := &selection{ctx: ctx, cache: c}
	if err := c.Interface.GetList(ctx, key, selected.of(opts), &entries); err != nil {
		return err
	}
	if selected.hasFailed.Load() {
		return c.ListUncached(ctx, key, opts, list)
	}
	var size ListSize
	for _, listed := range entries.Items {
		size.Total += listed.version.bytes
		size.FromEtcd = size.FromEtcd || listed.version.inMemory() == nil
		size.Largest = max(size.Largest, listed.version.bytes)
	}
	if err := admit(ctx, size); err != nil {
		return err
	}
	objects := make([]runtime.Object, len(entries.Items))
	for i, listed := range entries.Items {
		objects[i], err = c.objectOf(ctx, listed.version)
		if apierrors.IsResourceExpired(err) { // etcd has a newer list, or the answer for a version that is gone
			return c.ListUncached(ctx, key, opts, list)
		}
		if err != nil {
			return err
		}
	}
	if err := meta.SetList(list, objects); err != nil {
		return err
	}
	return copyListMeta(list, &entries)
}

// objectOf reads a version from etcd if the history has dropped it. It fails with 410 if etcd has compacted it.
func (c *Cache) objectOf(ctx context.Context, v *version) (runtime.Object, error) {
	if object := v.inMemory(); object != nil {
		return object, nil
	}
	v.reading.Lock()
	defer v.reading.Unlock()
	if object := v.inMemory(); object != nil {
		return object, nil
	}
	list, then := c.config.NewListFunc(), storage.ListOptions{
		ResourceVersion: strconv.FormatUint(v.lastRevision.Load(), 10), ResourceVersionMatch: metav1.ResourceVersionMatchExact, Predicate: storage.Everything,
	}
	if err := c.raw.GetList(ctx, v.key, then, list); err != nil {
		return nil, err
	}
	objects, err := meta.ExtractList(list)
	if err != nil {
		return nil, err
	}
	if len(objects) == 0 {
		return nil, tooOld()
	}
	v.object.Store(&objects[0])
	c.current.history.add(v)
	return objects[0], nil
}

func tooOld() *apierrors.StatusError { return apierrors.NewResourceExpired("too old resource version") }
