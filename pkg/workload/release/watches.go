package release

import (
	"context"
	"errors"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/selection"
	"k8s.io/apimachinery/pkg/util/wait"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// lifetime ends the watch of a host that has no releases any more. Any other costs one list in that time.
	lifetime = 30 * time.Minute
	// pageSize lets workloads of 80 KiB fit into the bound on the bytes of a list.
	pageSize = 100
	// listTimeout bounds the list with which a watch begins.
	listTimeout = time.Minute
	// retryPause follows a watch that has ended, and an outage. refusalPause follows any other error.
	retryPause, refusalPause = 5 * time.Second, time.Minute
)

// Watches has the workloads of all releases, with one watch for each host, resource and kind of release. A watch begins when it is first
// asked. Safe for concurrent use.
type Watches struct {
	// changed asks for a pass of an instance, after a delay.
	changed func(v1alpha1.InstanceKey, time.Duration)
	open    context.Context
	close   context.CancelFunc

	mutex   sync.Mutex
	indexes map[plane.FeedID]*index
}

// NewWatches calls changed for the instances whose last answer is outdated.
func NewWatches(changed func(instance v1alpha1.InstanceKey, after time.Duration)) *Watches {
	w := &Watches{changed: changed, indexes: map[plane.FeedID]*index{}}
	w.open, w.close = context.WithCancel(context.Background())
	return w
}

// Close ends all watches.
func (w *Watches) Close() { w.close() }

// Installed returns the workloads of a release. While their watches run, it makes no request.
func (w *Watches) Installed(ctx context.Context, at Lister, r Release) *readiness.Installed {
	installed := &readiness.Installed{}
	for _, resource := range Workloads {
		found, err := r.find(func(namespace string) ([]*unstructured.Unstructured, error) {
			return w.read(ctx, at, r, resource, namespace)
		})
		if err != nil {
			return w.Failed(r, err)
		}
		for _, workload := range found {
			if workload.GetDeletionTimestamp() == nil {
				installed.Workloads = append(installed.Workloads, workload)
			}
		}
	}
	return installed
}

// Failed is what is known of a release after an error. If that may pass, it asks for another try.
func (w *Watches) Failed(r Release, err error) *readiness.Installed {
	if why := whyUnchecked(err); why != "" {
		return &readiness.Installed{Unchecked: why}
	}
	w.changed(r.instance, wait.Jitter(retryPause, 1))
	return &readiness.Installed{IsUnread: true}
}

// whyUnchecked is empty for an error that may pass by itself.
func whyUnchecked(err error) string {
	switch {
	case errors.Is(err, ErrElsewhere), errors.Is(err, ErrForeign):
		return err.Error()
	case apierrors.IsForbidden(err), plane.IsNotServed(err):
		return "krop may not watch them"
	case errors.Is(err, errTooLarge), errors.As(err, new(*budget.Over)) && !budget.IsBusy(err):
		return errTooLarge.Error()
	default:
		return ""
	}
}

// IsUnchecked says whether an error means that krop does not look at a release's objects.
func IsUnchecked(err error) bool { return whyUnchecked(err) != "" }

func (w *Watches) read(ctx context.Context, at Lister, r Release, resource schema.GroupVersionResource, namespace string) ([]*unstructured.Unstructured, error) {
	isLabelled, err := labels.NewRequirement(r.row.NameLabel, selection.Exists, nil)
	if err != nil {
		return nil, err
	}
	reader := &reading{watches: w, release: r}
	options := plane.ListOptions{Labels: labels.NewSelector().Add(*isLabelled), Limit: pageSize, ReadFeed: reader.readFeed}
	listed, err := at.List(ctx, resource, namespace, options) // a plane without feeds lists as usual
	return append(listed, reader.found...), err
}

// reading is one look at a host's feed.
type reading struct {
	watches *Watches
	release Release
	found   []*unstructured.Unstructured
}

func (r *reading) readFeed(ctx context.Context, from plane.Feed) (err error) {
	for range 2 { // a watch may end just now
		x := r.watches.indexOf(ctx, from, r.release)
		select {
		case <-x.listed:
		case <-ctx.Done():
			return ctx.Err()
		}
		r.found, err = x.read(r.release)
		if !errors.Is(err, errEnded) {
			break
		}
	}
	return err
}

func (w *Watches) indexOf(ctx context.Context, from plane.Feed, r Release) *index {
	w.mutex.Lock()
	defer w.mutex.Unlock()
	if w.indexes[from.ID()] == nil {
		w.indexes[from.ID()] = newIndex(r.row)
		go w.follow(context.WithoutCancel(ctx), from, w.indexes[from.ID()])
	}
	return w.indexes[from.ID()]
}

// follow is the life of an index. One that has failed stays for a while, so that many releases make one request.
func (w *Watches) follow(ctx context.Context, from plane.Feed, x *index) {
	var pause time.Duration
	switch stream, err := x.begin(ctx, from); {
	case err == nil:
		defer context.AfterFunc(w.open, stream.Close)()
		x.follow(stream, func(instance v1alpha1.InstanceKey) { w.changed(instance, 0) })
	case IsUnchecked(err):
		pause = refusalPause
	default:
		pause = retryPause
	}
	select {
	case <-time.After(pause):
	case <-w.open.Done():
	}
	w.mutex.Lock()
	delete(w.indexes, from.ID())
	w.mutex.Unlock()
	for _, instance := range x.end() {
		w.changed(instance, wait.Jitter(retryPause, 1))
	}
}
