package ui

import (
	"context"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"
)

// follower follows objects for one request of the page, and ends with it.
type follower struct {
	ctx     context.Context
	changes chan struct{}
}

func newFollower(ctx context.Context) *follower {
	return &follower{ctx: ctx, changes: make(chan struct{}, 1)}
}

func (f *follower) changed() {
	select {
	case f.changes <- struct{}{}:
	default: // somebody has said so already
	}
}

// wait returns a moment after a change, or when it is time to look again.
func (f *follower) wait(moment time.Duration) {
	select {
	case <-f.changes:
		select {
		case <-time.After(moment):
		case <-f.ctx.Done():
		}
	case <-time.After(lookAgain):
	case <-f.ctx.Done():
	}
}

// followed are objects of one resource, as a watch has them.
type followed struct {
	informer cache.SharedIndexInformer
	changed  func()
	tried    chan struct{} // closed after the first failure
	once     sync.Once

	mu sync.Mutex
	// last is what the last request ended with. It is nil if that succeeded.
	last error
	// failure is the last error that there was.
	failure error
}

// byName selects one object.
func byName(name string) string {
	return fields.OneTermEqualSelector(metav1.ObjectNameField, name).String()
}

// follow begins to watch objects. trim, which may be nil, takes off what is not needed. It may also change their names, by which the
// informer keeps them.
func (f *follower) follow(client dynamic.ResourceInterface, selector string, trim func(*unstructured.Unstructured)) *followed {
	out := &followed{changed: f.changed, tried: make(chan struct{})}
	source := out.source(client, selector, func(object *unstructured.Unstructured) {
		object.SetManagedFields(nil)
		if trim != nil {
			trim(object)
		}
	})
	out.informer = cache.NewSharedIndexInformer(source, &unstructured.Unstructured{}, 0, cache.Indexers{})
	_, _ = out.informer.AddEventHandler(cache.ResourceEventHandlerFuncs{ // this fails only for an informer that has ended
		AddFunc:    func(any) { f.changed() },
		UpdateFunc: func(any, any) { f.changed() },
		DeleteFunc: func(any) { f.changed() },
	})
	go out.informer.RunWithContext(klog.NewContext(f.ctx, klog.Logger{})) // the page says what is wrong, and not the terminal
	go func() {                                                           // an empty list is no event
		select {
		case <-out.informer.HasSyncedChecker().Done():
			f.changed()
		case <-f.ctx.Done():
		}
	}()
	return out
}

// source lists and watches, and notes what becomes of it.
func (f *followed) source(client dynamic.ResourceInterface, selector string, trim func(*unstructured.Unstructured)) *cache.ListWatch {
	return &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
			options.FieldSelector = selector
			list, err := client.List(ctx, options)
			if f.note(err); err != nil {
				return nil, err
			}
			for i := range list.Items {
				trim(&list.Items[i])
			}
			return list, nil
		},
		WatchFuncWithContext: func(ctx context.Context, options metav1.ListOptions) (watch.Interface, error) {
			options.FieldSelector = selector
			events, err := client.Watch(ctx, options)
			if err == nil || options.SendInitialEvents == nil { // a server that can't begin with a list is asked for one next
				f.note(err)
			}
			if err != nil {
				return nil, err
			}
			return watch.Filter(events, func(event watch.Event) (watch.Event, bool) {
				if object, is := event.Object.(*unstructured.Unstructured); is && event.Type != watch.Bookmark && event.Type != watch.Error {
					trim(object)
				}
				return event, true
			}), nil
		},
	}
}

func (f *followed) note(err error) {
	f.mu.Lock()
	f.last = err
	if err != nil {
		f.failure = err
	}
	f.mu.Unlock()
	if err != nil {
		f.once.Do(func() { close(f.tried) })
	}
	f.changed()
}

// objects waits for the first answer. Afterwards it returns what is known, and an error if that may be out of date.
func (f *followed) objects(ctx context.Context) ([]*unstructured.Unstructured, error) {
	select {
	case <-f.informer.HasSyncedChecker().Done():
	case <-f.tried:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.informer.HasSynced() {
		return nil, f.failure
	}
	var out []*unstructured.Unstructured
	for _, object := range f.informer.GetStore().List() {
		out = append(out, object.(*unstructured.Unstructured))
	}
	return out, f.last
}
