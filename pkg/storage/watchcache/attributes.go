package watchcache

import (
	"context"
	"reflect"
	goruntime "runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"weak"

	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apiserver/pkg/storage"
)

// Kubernetes' cache also keeps the labels and selectable fields of every old version, and they may take megabytes. In place of large
// ones it gets a reference, which selectors follow to the object.
const (
	// maxAttributeBytes is enough for about 25 labels.
	maxAttributeBytes = 4 << 10
	// referenceKey is no valid name of a label or a field.
	referenceKey = "\x00version"
)

// references finds the versions with large attributes, for as long as anybody has them.
type references struct {
	mutex    sync.Mutex
	last     int
	versions map[string]weak.Pointer[version]
}

func (r *references) replaceLargeAttributes(v *version) {
	if bytesOfValue(reflect.ValueOf(v.labels))+bytesOfValue(reflect.ValueOf(v.fields)) <= maxAttributeBytes {
		return
	}
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.last++
	id := strconv.Itoa(r.last)
	r.versions[id] = weak.Make(v)
	goruntime.AddCleanup(v, r.forget, id)
	const name, namespace = "metadata.name", "metadata.namespace" // the cache finds watchers by these
	v.labels, v.fields = labels.Set{referenceKey: id}, fields.Set{referenceKey: id, name: v.fields[name], namespace: v.fields[namespace]}
}

func (r *references) forget(id string) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	delete(r.versions, id)
}

func (r *references) find(id string) *version {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	return r.versions[id].Value()
}

// selection follows references for one list or watch.
type selection struct {
	ctx   context.Context
	cache *Cache
	// hasFailed says that a version could not be read. It counted as a match, so that the reader gets to see this, and must give up.
	hasFailed atomic.Bool
}

func (s *selection) of(opts storage.ListOptions) storage.ListOptions {
	if label := opts.Predicate.Label; label != nil && !label.Empty() {
		opts.Predicate.Label = labelSelector{label, s}
	}
	if field := opts.Predicate.Field; field != nil && !field.Empty() {
		opts.Predicate.Field = fieldSelector{field, s}
	}
	return opts
}

func (s *selection) attributes(id string) (labels.Set, fields.Set, error) {
	v := s.cache.references.find(id)
	if v == nil {
		return nil, nil, tooOld()
	}
	object, err := s.cache.objectOf(s.ctx, v)
	if err != nil {
		return nil, nil, err
	}
	return s.cache.config.GetAttrsFunc(object)
}

func (s *selection) matches(id string, label labels.Selector, field fields.Selector) bool {
	labelSet, fieldSet, err := s.attributes(id)
	if err != nil {
		s.hasFailed.Store(true)
		return true
	}
	return label.Matches(labelSet) && field.Matches(fieldSet)
}

type labelSelector struct {
	labels.Selector
	selection *selection
}

// Matches implements labels.Selector.
func (s labelSelector) Matches(set labels.Labels) bool {
	if id := set.Get(referenceKey); id != "" {
		return s.selection.matches(id, s.Selector, fields.Everything())
	}
	return s.Selector.Matches(set)
}

type fieldSelector struct {
	fields.Selector
	selection *selection
}

// Matches implements fields.Selector.
func (s fieldSelector) Matches(set fields.Fields) bool {
	if id := set.Get(referenceKey); id != "" {
		return s.selection.matches(id, labels.Everything(), s.Selector)
	}
	return s.Selector.Matches(set)
}
