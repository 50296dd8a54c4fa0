package apiserver_test

import (
	"context"
	"io"
	"sync/atomic"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
)

// countingStorage counts how often the shared objects of its watches are encoded.
type countingStorage struct {
	mainStorage
	encodings *atomic.Int32
}

func (s countingStorage) Watch(ctx context.Context, options *internalversion.ListOptions) (watch.Interface, error) {
	watcher, err := s.mainStorage.Watch(ctx, options)
	if err != nil {
		return nil, err
	}
	return watch.Filter(watcher, func(event watch.Event) (watch.Event, bool) {
		if shared, is := event.Object.(runtime.CacheableObject); is {
			event.Object = countedObject{event.Object, shared, s.encodings}
		}
		return event, true
	}), nil
}

type countedObject struct {
	runtime.Object
	runtime.CacheableObject
	encodings *atomic.Int32
}

func (o countedObject) CacheEncode(id runtime.Identifier, encode func(runtime.Object, io.Writer) error, w io.Writer) error {
	return o.CacheableObject.CacheEncode(id, func(object runtime.Object, w io.Writer) error {
		if named, is := object.(interface{ GetName() string }); is && named.GetName() == "second" {
			o.encodings.Add(1)
		}
		return encode(object, w)
	}, w)
}

func TestEventIsEncodedOnceForAllWatches(t *testing.T) {
	t.Parallel()
	b := newReplicas(t).start(t, "same-origin")
	var encodings atomic.Int32
	served := servedAs(export, b.store)
	served.Storage[gvr.Resource] = countingStorage{mainStorage{b.store.Main}, &encodings}
	b.catalog.Set(served)
	watches := make([]stream, 10)
	for i := range watches {
		watches[i] = b.openStream(t, nil, b.redirected(t, widgetWatch))
		watches[i].wantWidget(t, "first")
	}
	b.storeWidget(t, "second")
	for _, each := range watches {
		each.wantWidget(t, "second")
	}
	if encodings.Load() != 1 {
		t.Errorf("the event was encoded %d times as a shared object", encodings.Load())
	}
}
