package informer

import (
	"fmt"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"
)

// Source lists and watches the objects of one kind. For Run and Reflect they are *unstructured.Unstructured, as from registry.Records.
type Source = cache.ListerWatcherWithContext

// Changes is told what a watch sees. All calls come from one goroutine, and the watch waits for each. No method may change its argument.
type Changes[T any] interface {
	Added(object T)
	Modified(object T)
	// Deleted is only called for a deletion that the watch has seen.
	Deleted(last T)
}

// Sink is told what a reflector sees.
type Sink[T any] interface {
	Changes[T]
	// Replace is called with each list. What it lacks is gone, for a reason that is not known.
	Replace(list []T)
}

// NewReflector makes a reflector that keeps no objects. client-go's stores would key them by name, without the workspace.
func NewReflector[T any](name string, source Source, backoff *wait.Backoff, to Sink[T]) *cache.Reflector {
	return cache.NewReflectorWithOptions(ListFirst(source), nil, store[T]{to}, cache.ReflectorOptions{Name: name, Backoff: backoff})
}

// ListFirst keeps a reflector from streaming its list. It would collect that without the workspaces, and virtual workspaces don't promise
// the bookmark that ends it.
func ListFirst(source Source) cache.ListerWatcher {
	return listFirst{&cache.ListWatch{ListWithContextFunc: source.ListWithContext, WatchFuncWithContext: source.WatchWithContext}}
}

type listFirst struct{ *cache.ListWatch }

func (listFirst) IsWatchListSemanticsUnSupported() bool { return true }

// store is a Sink as a cache.ReflectorStore.
type store[T any] struct{ to Sink[T] }

func (s store[T]) Add(object any) error    { return pass(object, s.to.Added) }
func (s store[T]) Update(object any) error { return pass(object, s.to.Modified) }
func (s store[T]) Delete(object any) error { return pass(object, s.to.Deleted) }
func (s store[T]) Resync() error           { return nil }

func (s store[T]) Replace(objects []any, _ string) error {
	list := make([]T, len(objects))
	for i, object := range objects {
		if err := pass(object, func(typed T) { list[i] = typed }); err != nil {
			return err
		}
	}
	s.to.Replace(list)
	return nil
}

func pass[T any](object any, to func(T)) error {
	typed, ok := object.(T)
	if !ok {
		return fmt.Errorf("unexpected %T in a watch", object)
	}
	to(typed)
	return nil
}
