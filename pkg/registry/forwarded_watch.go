package registry

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"

	"go.opendefense.cloud/krop/internal/concurrent/informer"
)

// Watch calls handle, from one goroutine, with every object of all clusters: first with Added for each stored one, then
// once with Bookmark and nil, then with every change, until ctx ends. If the watch is interrupted and can't be resumed, it
// calls handle with Error and nil, and starts again.
//
// Deprecated: Use ListerWatcher.
func (r *Records) Watch(ctx context.Context, handle func(watch.EventType, *unstructured.Unstructured)) error {
	return informer.Reflect(ctx, r.ListerWatcher(), eventFunc(handle))
}

// eventFunc is the handler of Watch as an informer.Index.
type eventFunc func(watch.EventType, *unstructured.Unstructured)

func (f eventFunc) Added(object *unstructured.Unstructured)    { f(watch.Added, object) }
func (f eventFunc) Modified(object *unstructured.Unstructured) { f(watch.Modified, object) }
func (f eventFunc) Deleted(last *unstructured.Unstructured)    { f(watch.Deleted, last) }
func (f eventFunc) Interrupted()                               { f(watch.Error, nil) }
func (f eventFunc) Listed()                                    { f(watch.Bookmark, nil) }
