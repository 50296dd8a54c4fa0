package watchcache

import (
	"sync"
	"sync/atomic"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// version is one version of one object.
type version struct {
	key      string
	revision uint64
	bytes    int
	labels   labels.Set
	fields   fields.Set

	// object is read-only. It is nil once the History has dropped it.
	object atomic.Pointer[runtime.Object]
	// lastRevision is the latest one at which etcd is known to have had this version. etcd compacts it last.
	lastRevision atomic.Uint64
	// reading lets readers of a dropped version share one copy.
	reading sync.Mutex
}

// inMemory is nil if the version was dropped.
func (v *version) inMemory() runtime.Object {
	if object := v.object.Load(); object != nil {
		return *object
	}
	return nil
}

// entry is what Kubernetes' cache has in place of an object.
type entry struct {
	*metav1.ObjectMeta
	version *version // nil in a bookmark
}

func newEntry() runtime.Object { return &entry{ObjectMeta: &metav1.ObjectMeta{}} }

// GetObjectKind implements runtime.Object.
func (*entry) GetObjectKind() schema.ObjectKind { return schema.EmptyObjectKind }

// DeepCopyObject implements runtime.Object. Copies refer to the same version.
func (e *entry) DeepCopyObject() runtime.Object { return &entry{e.DeepCopy(), e.version} }

type entryList struct {
	metav1.TypeMeta
	metav1.ListMeta
	Items []entry
}

func newEntryList() runtime.Object { return &entryList{} }

// DeepCopyObject implements runtime.Object.
func (l *entryList) DeepCopyObject() runtime.Object {
	copied := &entryList{ListMeta: *l.DeepCopy()}
	for _, item := range l.Items {
		copied.Items = append(copied.Items, entry{item.DeepCopy(), item.version})
	}
	return copied
}

func (c *Cache) entryOf(object runtime.Object) (*entry, error) {
	metadata, err := meta.Accessor(object)
	if err != nil {
		return nil, err
	}
	v := &version{bytes: bytesOf(object)}
	if v.key, err = c.config.KeyFunc(object); err != nil {
		return nil, err
	}
	if v.revision, err = c.config.Versioner.ObjectResourceVersion(object); err != nil {
		return nil, err
	}
	if v.labels, v.fields, err = c.config.GetAttrsFunc(object); err != nil {
		return nil, err
	}
	c.references.replaceLargeAttributes(v)
	v.object.Store(&object)
	v.lastRevision.Store(v.revision)
	return &entry{&metav1.ObjectMeta{Namespace: metadata.GetNamespace(), Name: metadata.GetName(), ResourceVersion: metadata.GetResourceVersion()}, v}, nil
}

func keyOfEntry(object runtime.Object) (string, error) { return object.(*entry).version.key, nil }

func attrsOfEntry(object runtime.Object) (labels.Set, fields.Set, error) {
	v := object.(*entry).version
	return v.labels, v.fields, nil
}
