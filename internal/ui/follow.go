package ui

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// patience is how long a server may take before the page says that it does not answer.
	patience = 5 * time.Second
	// requestTimeout ends a request that hangs. API servers give up after the same time.
	requestTimeout = time.Minute
	// listAgain is the pause before the next list. For a user who may not watch, it is how often the page changes.
	listAgain = 3 * time.Second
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
		_ = concurrent.Sleep(f.ctx, moment) // the caller looks at the context
	case <-time.After(lookAgain):
	case <-f.ctx.Done():
	}
}

// follow begins to follow the first source that the user may read. trim, which may be nil, takes off what is not needed. It may also
// change the names, by which the objects are kept.
func (f *follower) follow(trim func(*unstructured.Unstructured), sources ...source) *followed {
	out := &followed{sources: sources, trim: trim, changed: f.changed, tried: make(chan struct{})}
	go out.run(f.ctx)
	return out
}

// followed are objects of one resource. It has no informer, since that can't tell a quiet server from one that hangs, takes up to a
// minute to notice that a server is back, and needs the rights list and watch.
type followed struct {
	sources []source
	trim    func(*unstructured.Unstructured)
	changed func()
	tried   chan struct{} // closed after the first answer or failure
	once    sync.Once

	mu sync.Mutex
	// known is nil while there is no list. Its objects are never changed.
	known map[cache.ObjectName]*unstructured.Unstructured
	// from is the index of their source.
	from int
	// confirmed is when they were last known to be current.
	confirmed time.Time
	// failure is nil if they still are.
	failure error
}

// run reports no error of a watch: the next list shows whether the server is there.
func (f *followed) run(ctx context.Context) {
	for ctx.Err() == nil {
		pause := listAgain
		from, version, err := f.list(ctx)
		if err == nil {
			err = f.watch(ctx, from, version)
		}
		if err != nil {
			f.fail(err)
		}
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) { // this seldom changes
			pause = lookAgain
		}
		_ = concurrent.Sleep(ctx, pause) // the loop looks at the context
	}
}

func (f *followed) list(ctx context.Context) (_ source, version string, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	for i, from := range f.sources {
		var list *unstructured.UnstructuredList
		f.patiently(func() { list, err = from.list(ctx) })
		if err == nil {
			f.replace(i, list.Items)
			return from, list.GetResourceVersion(), nil
		}
		if !apierrors.IsForbidden(err) {
			break
		}
	}
	return source{}, "", err
}

// patiently notes that a call is late, and lets it go on: a long list may just be slow.
func (f *followed) patiently(call func()) {
	whileWaiting(call, patience, func() { f.fail(errNoAnswer) })
}

// whileWaiting makes a call, and calls late after each period that it has not returned in. late is not called afterwards.
func whileWaiting(call func(), period time.Duration, late func()) {
	done := make(chan struct{})
	var waiter sync.WaitGroup
	defer waiter.Wait()
	defer close(done)
	waiter.Go(func() {
		for {
			select {
			case <-done:
				return
			case <-time.After(period):
				late()
			}
		}
	})
	call()
}

// watch returns when the watch has ended, and an error if the server has stopped answering.
func (f *followed) watch(ctx context.Context, from source, version string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	giveUp := time.AfterFunc(patience, cancel)
	events, err := from.watch(ctx, version)
	giveUp.Stop()
	if err != nil {
		return nil // lists take its place
	}
	defer events.Stop()
	for {
		select {
		case event := <-events.ResultChan():
			object, isObject := event.Object.(*unstructured.Unstructured)
			if !isObject || event.Type == watch.Error { // a closed channel has no object either
				return nil
			}
			f.apply(event.Type, object)
		case <-time.After(lookAgain):
			if err := from.probe(ctx); err != nil {
				return err
			}
			f.confirm(func() {})
		}
	}
}

func (f *followed) replace(from int, items []unstructured.Unstructured) {
	known := map[cache.ObjectName]*unstructured.Unstructured{}
	for i := range items {
		f.reduce(&items[i])
		known[cache.MetaObjectToName(&items[i])] = &items[i]
	}
	f.confirm(func() { f.known, f.from = known, from })
}

func (f *followed) apply(event watch.EventType, object *unstructured.Unstructured) {
	f.reduce(object)
	f.confirm(func() {
		switch event {
		case watch.Added, watch.Modified:
			f.known[cache.MetaObjectToName(object)] = object
		case watch.Deleted:
			delete(f.known, cache.MetaObjectToName(object))
		}
	})
}

func (f *followed) reduce(object *unstructured.Unstructured) {
	object.SetManagedFields(nil)
	if f.trim != nil {
		f.trim(object)
	}
}

// confirm makes a change, after which the objects are current.
func (f *followed) confirm(change func()) {
	f.update(func() {
		change()
		f.confirmed, f.failure = time.Now(), nil
	})
}

func (f *followed) fail(err error) {
	f.update(func() {
		f.failure = err
		if apierrors.IsForbidden(err) { // the user has lost the right to see them
			f.known = nil
		}
	})
}

func (f *followed) update(change func()) {
	f.mu.Lock()
	change()
	f.mu.Unlock()
	f.once.Do(func() { close(f.tried) })
	f.changed()
}

// objects waits for the first answer, or until that is late. If it returns objects that may be out of date, the error is a staleError.
func (f *followed) objects(ctx context.Context) ([]*unstructured.Unstructured, error) {
	select {
	case <-f.tried:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	found := slices.Collect(maps.Values(f.known))
	if f.failure != nil && f.known != nil {
		return found, &staleError{cause: f.failure, since: f.confirmed}
	}
	return found, f.failure
}

// hasFallenBack says whether the objects come from another source than the first.
func (f *followed) hasFallenBack() bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.known != nil && f.from > 0
}
