package childcache

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// The cache keeps the objects before and after the latest events, so that the controller can see what has changed. They only have to last
// while an event is in the queue. These bounds allow 4 MiB, and ordinary children take a tenth of that.
const (
	maxVersions     = 256
	maxVersionBytes = 16 << 10
)

type versionKey struct {
	uid     types.UID
	version uint64
}

type keptVersion struct {
	scope   Scope
	kind    string
	content []byte // may be nil
}

// keepChange is called before an event replaces an entry, which may be nil. The mutex is held.
func (f *feed) keepChange(before *entry, after versionKey, content []byte) {
	if before != nil && before.version < after.version && f.hasListed() {
		f.keepVersion(versionKey{after.uid, before.version}, before.content)
		f.keepVersion(after, content)
	}
}

func (f *feed) keepVersion(key versionKey, content []byte) {
	known, isKnown := f.cache.keptVersion(key)
	isAmbiguous := isKnown && known.scope != f.Scope // another API version, or a server with a copy
	if isAmbiguous || len(content) > maxVersionBytes {
		f.cache.versions.Add(key, keptVersion{})
		return
	}
	f.cache.versions.Add(key, keptVersion{f.Scope, f.kind, content})
}

func (c *Cache) keptVersion(key versionKey) (keptVersion, bool) {
	found, _ := c.versions.Get(key)
	kept, ok := found.(keptVersion)
	return kept, ok
}

// Version returns a copy of an object as it was before or after a recent event; nil if that is not known. The cache may be nil.
func (c *Cache) Version(uid types.UID, resourceVersion string) *unstructured.Unstructured {
	if c == nil {
		return nil
	}
	kept, _ := c.keptVersion(versionKey{uid, versionOf(resourceVersion)})
	object := decode(kept.content, kept.scope, kept.kind)
	if object == nil || object.GetUID() != uid { // the entry may have been of an earlier object of that name
		return nil
	}
	return object
}
