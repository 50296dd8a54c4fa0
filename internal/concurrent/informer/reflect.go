package informer

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"
)

// Index takes the place of an informer's store, and keeps only what it needs of each object. All calls come from one goroutine. No
// method may change its argument.
type Index interface {
	// Added is called with each object that is listed or created.
	Added(object *unstructured.Unstructured)
	Modified(object *unstructured.Unstructured)
	// Deleted is only called for a deletion that the watch has seen.
	Deleted(last *unstructured.Unstructured)
	// Interrupted says that events may have been lost, and that a new list follows.
	Interrupted()
	// Listed is called after each list. What it didn't have is gone, for a reason that is not known.
	Listed()
}

// Reflect fills the index until ctx ends, and returns ctx's error.
func Reflect(ctx context.Context, source Source, index Index) error {
	reflector := cache.NewReflectorWithOptions(listFirst(source.ListWithContext, source.WatchWithContext), &unstructured.Unstructured{},
		indexStore{index}, cache.ReflectorOptions{Backoff: &wait.Backoff{Duration: relistPause}})
	again := false
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if again {
			index.Interrupted()
		}
		again = true
		logInterruption(ctx, reflector.ListAndWatchWithContext(ctx))
	}, relistPause)
	return ctx.Err()
}

// indexStore is an Index as a cache.ReflectorStore.
type indexStore struct{ index Index }

func (s indexStore) Add(object any) error {
	s.index.Added(object.(*unstructured.Unstructured))
	return nil
}

func (s indexStore) Update(object any) error {
	s.index.Modified(object.(*unstructured.Unstructured))
	return nil
}

func (s indexStore) Delete(object any) error {
	s.index.Deleted(object.(*unstructured.Unstructured))
	return nil
}

func (s indexStore) Replace(list []any, _ string) error {
	for _, object := range list {
		s.index.Added(object.(*unstructured.Unstructured))
	}
	s.index.Listed()
	return nil
}

func (s indexStore) Resync() error { return nil }
