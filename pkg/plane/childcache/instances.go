package childcache

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Another replica may have made an instance's status from newer children than this one has. So children only count if they are known
// to be from after the last write that this process has not composed. The methods in this file accept a nil cache.

// maxInstances bounds the baselines, at some 250 bytes each. An instance without one has its children read.
const maxInstances = 1 << 17

// baseline says how new the children of one version of an instance have to be.
type baseline struct {
	resourceVersion string
	since           Moment
	at              time.Time
}

// Since returns the moment from which children are no older than the status of a stored instance.
func (c *Cache) Since(instance metav1.Object) Moment {
	if c == nil {
		return 0
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	known := c.baselineOf(instance.GetUID())
	if known == nil || known.resourceVersion != instance.GetResourceVersion() {
		known = &baseline{instance.GetResourceVersion(), c.Now(), time.Now()}
		c.instances.Add(instance.GetUID(), known)
	}
	return known.since
}

// Start takes the present revision of krop's storage. It is called before any watch begins.
func (c *Cache) Start(revision uint64) {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.startRevision, c.started = revision, c.Now()
}

// Listed is called for the instances in the first list of a kind. Kinds share watches, so their children may have been listed already.
// Those count if the instance was written before the start.
func (c *Cache) Listed(instance metav1.Object) {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	known := &baseline{instance.GetResourceVersion(), c.Now(), time.Now()}
	if version := versionOf(known.resourceVersion); version != 0 && version <= c.startRevision {
		known.since = c.started
	}
	if c.baselineOf(instance.GetUID()) == nil { // a request may have been first
		c.instances.Add(instance.GetUID(), known)
	}
}

// Composed says that this process has made all writes between two versions of an instance.
func (c *Cache) Composed(before, after metav1.Object) {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if known := c.baselineOf(after.GetUID()); known != nil && known.resourceVersion == before.GetResourceVersion() {
		known.resourceVersion = after.GetResourceVersion()
	}
}

// Forget makes each child of an instance a miss, until it has been read or listed again.
func (c *Cache) Forget(instance types.UID) { c.ForgetAfter(instance, 0) }

// ForgetAfter is Forget, unless all children were read within this time anyway.
func (c *Cache) ForgetAfter(instance types.UID, age time.Duration) {
	if c == nil {
		return
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	if known := c.baselineOf(instance); known != nil && time.Since(known.at) >= age {
		c.instances.Remove(instance)
	}
}

func (c *Cache) baselineOf(instance types.UID) *baseline {
	found, _ := c.instances.Get(instance)
	known, _ := found.(*baseline)
	return known
}

// Read lets one Get of a plane be answered from the cache. It travels in the context, so that it passes all checks of claims and hosts.
type Read struct {
	Since Moment
	// UID is that of the expected object. Any other is a miss.
	UID types.UID
	// Reader is set instead for an object that an instance of this export refers to. If Since is 0, the read only fills the cache.
	Reader v1alpha1.ExportKey
	// Hit is set by the plane.
	Hit bool
}

type readKey struct{}

// WithRead returns the context for that Get.
func WithRead(ctx context.Context, read *Read) context.Context {
	return context.WithValue(ctx, readKey{}, read)
}

// ReadIn returns nil if the API server has to be asked.
func ReadIn(ctx context.Context) *Read {
	read, _ := ctx.Value(readKey{}).(*Read)
	return read
}
