package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"

	"go.opendefense.cloud/krop/test/testbed"
)

// patience is when a change is taken for never coming.
const patience = 5 * time.Minute

// observer watches one kind for any number of clients that wait for objects. It knows only those that have changed since it began.
type observer struct {
	mutex sync.Mutex
	// last has nil for an object that was deleted.
	last map[string]*unstructured.Unstructured
	// changed is closed and replaced at each event.
	changed chan struct{}
	ended   <-chan struct{}
}

// observe watches until ctx ends.
func observe(ctx context.Context, objects dynamic.ResourceInterface) (*observer, error) {
	now, err := objects.List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return nil, err
	}
	watcher, err := watchtools.NewRetryWatcherWithContext(ctx, now.GetResourceVersion(), &cache.ListWatch{WatchFuncWithContext: objects.Watch})
	if err != nil {
		return nil, err
	}
	o := &observer{last: map[string]*unstructured.Unstructured{}, changed: make(chan struct{}), ended: watcher.Done()}
	go func() {
		for event := range watcher.ResultChan() {
			o.note(event)
		}
	}()
	return o, nil
}

func (o *observer) note(event watch.Event) {
	object, isObject := event.Object.(*unstructured.Unstructured)
	if !isObject {
		return
	}
	o.mutex.Lock()
	defer o.mutex.Unlock()
	o.last[object.GetName()] = object
	if event.Type == watch.Deleted {
		o.last[object.GetName()] = nil
	}
	close(o.changed)
	o.changed = make(chan struct{})
}

// state says whether an object is as a client wants it. The object is nil if it was deleted.
type state func(*unstructured.Unstructured) bool

func isThere(object *unstructured.Unstructured) bool { return object != nil }
func isGone(object *unstructured.Unstructured) bool  { return object == nil }

func isReady(object *unstructured.Unstructured) bool {
	return object != nil && testbed.ConditionIs(object, "Ready", "True") == nil
}

// await waits until each of the objects was seen in a state.
func (o *observer) await(wanted state, names ...string) error {
	deadline := time.After(patience)
	for len(names) > 0 {
		o.mutex.Lock()
		object, seen := o.last[names[0]]
		changed := o.changed
		o.mutex.Unlock()
		if seen && wanted(object) {
			names = names[1:]
			continue
		}
		select {
		case <-changed:
		case <-o.ended:
			return errors.New("the watch has ended")
		case <-deadline:
			return fmt.Errorf("%s is not as expected after %s: %v", names[0], patience, object)
		}
	}
	return nil
}

// eventPatience is when an event is taken for lost.
const eventPatience = 30 * time.Second
