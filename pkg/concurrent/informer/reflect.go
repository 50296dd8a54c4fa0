package informer

import (
	"context"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

// relistPause is between two attempts to list. Storage that is down needs longer anyway.
const relistPause = time.Second

// Index keeps only what it needs of each object. Added is also called with each object that is listed.
type Index interface {
	Changes[*unstructured.Unstructured]
	// Interrupted says that events may have been lost, and that a new list follows.
	Interrupted()
	// Listed is called after each list. What it didn't have is gone, for a reason that is not known.
	Listed()
}

// Reflect fills the index until ctx ends, and returns ctx's error.
func Reflect(ctx context.Context, source Source, index Index) error {
	reflector := NewReflector("stored objects", source, &wait.Backoff{Duration: relistPause}, indexSink{index})
	for {
		err := reflector.ListAndWatchWithContext(ctx)
		if concurrent.Sleep(ctx, relistPause) != nil {
			return ctx.Err()
		}
		// This is no error: watch caches refuse reads for a moment whenever they are filled.
		klog.FromContext(ctx).V(2).Info("watch of stored objects starts anew", "err", err)
		index.Interrupted()
	}
}

type indexSink struct{ Index }

func (s indexSink) Replace(list []*unstructured.Unstructured) {
	for _, object := range list {
		s.Added(object)
	}
	s.Listed()
}
