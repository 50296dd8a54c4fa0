package plane

import (
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/informer"
)

// ObjectID identifies an object within a watch, which may be of many workspaces.
type ObjectID struct{ Cluster, Namespace, Name string }

func idOf(object metav1.Object) ObjectID {
	return ObjectID{object.GetAnnotations()[v1alpha1.AnnotationCluster], object.GetNamespace(), object.GetName()}
}

// Observer is told what a watch sees. All calls come from one goroutine.
type Observer[T metav1.Object] interface {
	// Put is called with every object that was listed, added or changed. It may be the same as before.
	Put(object T)
	// Remove is called when an object has gone. last is how it was; zero if it went during a cut.
	Remove(id ObjectID, last T)
	// IDs are those of the objects that were put and not removed.
	IDs() []ObjectID
	// Listed is called after each list.
	Listed()
}

// Reflect lists and then watches, until ctx ends. After a cut it lists anew, and tells the observer what has changed meanwhile.
// client-go's stores are no observers: they are keyed by name, so that objects of two workspaces would collide.
func Reflect[T metav1.Object](ctx context.Context, name string, source *cache.ListWatch, observer Observer[T]) {
	NewReflector(name, source, observer).RunWithContext(ctx)
}

// NewReflector is Reflect for callers that decide themselves when to list again.
func NewReflector[T metav1.Object](name string, source *cache.ListWatch, observer Observer[T]) *cache.Reflector {
	complete := *source
	complete.ListWithContextFunc = func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		if options.ResourceVersion != "0" {
			options.ResourceVersion = "" // another shard, or a restored one, may never reach the last version
		}
		list, err := CompleteList(source.ListWithContext(ctx, options))
		shareEqualParts(list)
		return list, err
	}
	return informer.NewReflector(name, &complete, WatchBackoff(), observed[T]{observer})
}

// Backoff of a watch that can't be started: short at first, because kcp serves an export or a kind a moment after it was bound or
// published; at most a few seconds, because changes of children are noticed only then.
const (
	watchRetryFirst = 200 * time.Millisecond
	watchRetryMost  = 5 * time.Second
	watchRetrySteps = 6
)

// WatchBackoff is the pauses between attempts to watch, from their beginning.
func WatchBackoff() *wait.Backoff {
	return &wait.Backoff{Duration: watchRetryFirst, Cap: watchRetryMost, Steps: watchRetrySteps, Factor: 2, Jitter: 0.5}
}

// observed is an observer as an informer.Sink.
type observed[T metav1.Object] struct{ Observer[T] }

func (o observed[T]) Added(object T)    { o.Put(object) }
func (o observed[T]) Modified(object T) { o.Put(object) }
func (o observed[T]) Deleted(last T)    { o.Remove(idOf(last), last) }

func (o observed[T]) Replace(list []T) {
	var unknown T
	listed := sets.New[ObjectID]()
	for _, object := range list {
		o.Put(object)
		listed.Insert(idOf(object))
	}
	for _, id := range o.IDs() {
		if !listed.Has(id) {
			o.Remove(id, unknown)
		}
	}
	o.Listed()
}
