// Package informer tells controllers of krop's stored objects, in all workspaces. Run is client-go's informer, for krop's own kinds. Reflect
// is its reflector alone, for instances: there are too many to keep a second copy of each.
//
// An object that is only missing from a new list is never reported as deleted.
package informer

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/plane"
)

// relistPause is between two attempts to list. Storage that is down needs longer anyway.
const relistPause = time.Second

// Source lists and watches the objects of one kind, as *unstructured.Unstructured. Each list is complete and has one page.
// registry.Records makes one.
type Source = cache.ListerWatcherWithContext

// Handler is told what an informer sees. Put and Gone are called from one goroutine, Decode and Synced from others. No method may change
// its argument.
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
	from := entries[T]{source, handler}
	informer := cache.NewSharedInformer(listFirst(from.list, from.watch), &entry[T]{}, 0)
	registered, err := informer.AddEventHandler(events[T]{handler})
	quiet := informer.SetWatchErrorHandlerWithContext(func(ctx context.Context, _ *cache.Reflector, err error) { logInterruption(ctx, err) })
	if err := errors.Join(err, quiet); err != nil {
		return fmt.Errorf("making an informer: %w", err)
	}
	var running wait.Group
	running.StartWithContext(ctx, informer.RunWithContext)
	select {
	case <-registered.HasSyncedChecker().Done():
		handler.Synced()
	case <-ctx.Done():
	}
	running.Wait()
	return ctx.Err()
}

// listFirst keeps a reflector from streaming its list. It would collect that by namespace and name, without the workspace.
func listFirst(list cache.ListWithContextFunc, follow cache.WatchFuncWithContext) cache.ListerWatcher {
	return plane.ListFirst{ListWatch: &cache.ListWatch{ListWithContextFunc: list, WatchFuncWithContext: follow}}
}

// logInterruption logs no error: watch caches refuse reads for a moment whenever they are filled.
func logInterruption(ctx context.Context, err error) {
	if ctx.Err() == nil {
		klog.FromContext(ctx).V(2).Info("watch of stored objects starts anew", "err", err)
	}
}

// events is a Handler as a cache.ResourceEventHandler.
type events[T any] struct{ handler Handler[T] }

func (e events[T]) OnAdd(added any, _ bool) { e.handler.Put(added.(*entry[T]).object) }

func (e events[T]) OnUpdate(_, changed any) { e.handler.Put(changed.(*entry[T]).object) }

func (e events[T]) OnDelete(last any) {
	if missing, ok := last.(cache.DeletedFinalStateUnknown); ok {
		last = missing.Obj
	}
	e.handler.Gone(last.(*entry[T]).object)
}
