package watchcache

import (
	"context"
	"io"
	"maps"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/storage"
)

// sharedEncodingBytes is the size up to which watchers share the encodings of an object. These stay in memory while any watcher has the
// event in its queue.
const sharedEncodingBytes = 64 << 10

// Watch implements storage.Interface. The objects of its events are read-only.
func (c *Cache) Watch(ctx context.Context, key string, opts storage.ListOptions) (watch.Interface, error) {
	selected := &selection{ctx: ctx, cache: c}
	entries, err := c.Interface.Watch(ctx, key, inWorkspace(selected.of(opts), c.workspaceOf(key)))
	if err != nil {
		return nil, err
	}
	return convertWatch(ctx, entries, backlog, func(ctx context.Context, event watch.Event) (runtime.Object, error) {
		if selected.hasFailed.Load() {
			return nil, tooOld()
		}
		return c.objectOfEvent(ctx, event)
	}), nil
}

func (c *Cache) objectOfEvent(ctx context.Context, event watch.Event) (runtime.Object, error) {
	encodings, isShared := event.Object.(runtime.CacheableObject)
	if isShared {
		event.Object = encodings.GetObject()
	}
	sent, accessor := event.Object.(*entry), meta.NewAccessor()
	if event.Type == watch.Bookmark {
		bookmark := c.config.NewFunc()
		if err := accessor.SetAnnotations(bookmark, sent.Annotations); err != nil {
			return nil, err
		}
		return bookmark, accessor.SetResourceVersion(bookmark, sent.ResourceVersion)
	}
	object, err := c.objectOf(ctx, sent.version)
	if err != nil {
		return nil, err
	}
	if event.Type == watch.Deleted { // it has the content before the event, and the version of the event
		object = withOwnMetadata(object)
		if err := accessor.SetResourceVersion(object, sent.ResourceVersion); err != nil {
			return nil, err
		}
	}
	if content, ok := object.(*unstructured.Unstructured); ok {
		content = &unstructured.Unstructured{Object: maps.Clone(content.Object)} // an encoder may set the kind
		if isShared && sent.version.bytes <= sharedEncodingBytes {
			return encodedOnce{content, encodings}, nil
		}
		return content, nil
	}
	return object.DeepCopyObject(), nil
}

func withOwnMetadata(object runtime.Object) runtime.Object {
	content, ok := object.(*unstructured.Unstructured)
	if !ok {
		return object.DeepCopyObject()
	}
	copied := maps.Clone(content.Object)
	copied["metadata"] = runtime.DeepCopyJSONValue(copied["metadata"])
	return &unstructured.Unstructured{Object: copied}
}

// encodedOnce is an object whose encodings are kept with the event that all watchers get.
type encodedOnce struct {
	*unstructured.Unstructured
	encodings runtime.CacheableObject
}

// CacheEncode implements runtime.CacheableObject.
func (o encodedOnce) CacheEncode(id runtime.Identifier, encode func(runtime.Object, io.Writer) error, w io.Writer) error {
	return o.encodings.CacheEncode(id, func(_ runtime.Object, w io.Writer) error { return encode(o.Unstructured, w) }, w)
}

// GetObject implements runtime.CacheableObject.
func (o encodedOnce) GetObject() runtime.Object { return o.DeepCopy() }
