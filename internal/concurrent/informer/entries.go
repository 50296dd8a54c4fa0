package informer

import (
	"context"
	"path"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/meta"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
)

// entry is an object in the informer's store. That is keyed by name, so the entry's name includes the workspace.
type entry[T any] struct {
	metav1.TypeMeta
	metav1.ObjectMeta
	object T
}

// DeepCopyObject implements runtime.Object. Copies share the object, which nobody changes.
func (e *entry[T]) DeepCopyObject() runtime.Object { return new(*e) }

// entries lists and watches a source's objects as entries.
type entries[T any] struct {
	source  Source
	handler Handler[T]
}

func (e entries[T]) of(stored runtime.Object) *entry[T] {
	object := stored.(*unstructured.Unstructured) // as Source says
	name := path.Join(logicalcluster.From(object).String(), object.GetNamespace(), object.GetName())
	return &entry[T]{ObjectMeta: metav1.ObjectMeta{Name: name, ResourceVersion: object.GetResourceVersion()}, object: e.handler.Decode(object)}
}

// list tries until it succeeds. The informer's own pauses can't be set, and would last up to a minute after an outage of etcd.
func (e entries[T]) list(ctx context.Context, options metav1.ListOptions) (list runtime.Object, err error) {
	ended := wait.PollUntilContextCancel(ctx, relistPause, true, func(ctx context.Context) (bool, error) {
		if list, err = e.listOnce(ctx, options); err != nil {
			logInterruption(ctx, err)
		}
		return err == nil, nil
	})
	return list, ended
}

func (e entries[T]) listOnce(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	stored, err := e.source.ListWithContext(ctx, options)
	if err != nil {
		return nil, err
	}
	list := &metainternalversion.List{}
	if list.ResourceVersion, err = meta.NewAccessor().ResourceVersion(stored); err != nil {
		return nil, err
	}
	return list, meta.EachListItemWithAlloc(stored, func(object runtime.Object) error {
		list.Items = append(list.Items, e.of(object))
		return nil
	})
}

func (e entries[T]) watch(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
	watcher, err := e.source.WatchWithContext(ctx, options)
	if err != nil {
		return nil, err
	}
	return Draining(watch.Filter(watcher, func(event watch.Event) (watch.Event, bool) {
		if mark, ok := event.Object.(metav1.Object); ok && event.Type == watch.Bookmark {
			event.Object = &entry[T]{ObjectMeta: metav1.ObjectMeta{ResourceVersion: mark.GetResourceVersion()}}
		} else if event.Type != watch.Error {
			event.Object = e.of(event.Object)
		}
		return event, true
	})), nil
}
