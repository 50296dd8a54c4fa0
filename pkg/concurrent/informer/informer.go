// Package informer is krop's adapter for client-go's reflector. NewReflector takes objects of any type and server. Reflect and Run are for
// krop's stored objects, in all workspaces: Run remembers them, and Reflect is for instances, which are too many for a second copy.
//
// An object that is only missing from a new list is never reported as deleted.
package informer

import (
	"context"
	"path"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
)

// Handler is told what an informer sees. All calls come from one goroutine, and the watch waits for each. No method may change its argument.
type Handler[T any] interface {
	// Decode returns what the informer keeps of an object.
	Decode(object *unstructured.Unstructured) T
	// Put is called with each object that was listed, added or changed. It may be the same as before.
	Put(object T)
	// Gone says that an object is not stored any more. It doesn't say that somebody has asked for that.
	Gone(last T)
	// Synced is called once, after Put for all objects of the first list.
	Synced()
}

// Run informs the handler until ctx ends. It returns ctx's error after the last call of Put, Gone or Synced.
func Run[T any](ctx context.Context, source Source, handler Handler[T]) error {
	return Reflect(ctx, source, &handlerIndex[T]{handler: handler, known: map[string]T{}, synced: sync.OnceFunc(handler.Synced)})
}

// handlerIndex is a Handler as an Index.
type handlerIndex[T any] struct {
	handler Handler[T]
	synced  func()
	known   map[string]T
	// unlisted were known before the present list, and have not been listed yet.
	unlisted sets.Set[string]
}

func keyOf(object *unstructured.Unstructured) string {
	return path.Join(logicalcluster.From(object).String(), object.GetNamespace(), object.GetName())
}

func (h *handlerIndex[T]) Added(object *unstructured.Unstructured) {
	key := keyOf(object)
	h.unlisted.Delete(key)
	h.known[key] = h.handler.Decode(object)
	h.handler.Put(h.known[key])
}

func (h *handlerIndex[T]) Modified(object *unstructured.Unstructured) { h.Added(object) }

func (h *handlerIndex[T]) Deleted(last *unstructured.Unstructured) {
	delete(h.known, keyOf(last))
	h.handler.Gone(h.handler.Decode(last))
}

func (h *handlerIndex[T]) Interrupted() { h.unlisted = sets.KeySet(h.known) }

func (h *handlerIndex[T]) Listed() {
	for key := range h.unlisted {
		h.handler.Gone(h.known[key])
		delete(h.known, key)
	}
	h.unlisted = nil
	h.synced()
}
