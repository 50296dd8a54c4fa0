package watchcache

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/storage"
)

const (
	// awaitedBytes is the decoded size above which a write waits for its event. An ordinary instance has an eighth of it.
	awaitedBytes = 128 << 10
	// eventPatience lets writes go on while the watch hangs.
	eventPatience = 6 * time.Second
)

// Create implements storage.Interface.
func (c *Cache) Create(ctx context.Context, key string, object, out runtime.Object, ttl uint64) error {
	if err := c.raw.Create(ctx, key, object, out, ttl); err != nil {
		return err
	}
	c.awaitEvent(ctx, key, out)
	return nil
}

// GuaranteedUpdate begins with the object that the caller knows, or else reads etcd. It doesn't begin with the object in the cache, as
// the generic store would. That may be stale, and then the update, with all dry runs of children, runs a second time.
func (c *Cache) GuaranteedUpdate(ctx context.Context, key string, destination runtime.Object, ignoreNotFound bool,
	preconditions *storage.Preconditions, tryUpdate storage.UpdateFunc, known runtime.Object,
) error {
	if err := c.raw.GuaranteedUpdate(ctx, key, destination, ignoreNotFound, preconditions, tryUpdate, known); err != nil {
		return err
	}
	c.awaitEvent(ctx, key, destination)
	return nil
}

// Delete begins with the cached object, which saves a read. If etcd has another version, the storage validates that one.
func (c *Cache) Delete(ctx context.Context, key string, out runtime.Object, preconditions *storage.Preconditions,
	validate storage.ValidateObjectFunc, _ runtime.Object, opts storage.DeleteOptions,
) error {
	cached := c.current.get(key)
	if cached != nil {
		cached = cached.DeepCopyObject()
	}
	if err := c.raw.Delete(ctx, key, out, preconditions, validate, cached, opts); err != nil {
		return err
	}
	c.awaitEvent(ctx, key, out)
	return nil
}

// awaitEvent waits until the cache has seen the write of a large object. Many writers are faster than the one watch, which carries two
// versions in each event. Its backlog would stay in the memory of etcd and its client, and delay the lists of all workspaces.
func (c *Cache) awaitEvent(ctx context.Context, key string, written runtime.Object) {
	metadata, err := meta.Accessor(written)
	if err != nil || bytesOf(written) <= awaitedBytes {
		return
	}
	ctx, stop := context.WithTimeout(ctx, eventPatience)
	defer stop()
	atLeast := storage.GetOptions{ResourceVersion: metadata.GetResourceVersion(), IgnoreNotFound: true}
	for ctx.Err() == nil && c.entries.Ready() {
		if err := c.entries.Get(ctx, key, atLeast, &entry{}); !storage.IsTooLargeResourceVersion(err) { // it waits for three seconds
			return
		}
	}
}
