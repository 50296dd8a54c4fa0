package apiserver

import (
	"context"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/registry/rest"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/kcp"
)

// viewPeriod is how soon a wildcard watch ends after a workspace has moved.
const viewPeriod = 2 * time.Second

type collection interface {
	rest.Storage
	rest.Lister
	rest.Watcher
}

// shardCollection restricts wildcard reads to the consumers of the shard that asks, and answers krop's probes of routes.
type shardCollection struct {
	collection
	views Bindings
}

// forShards wraps the storage of lists and watches.
func (s *exports) forShards(storage rest.Storage, verb string) rest.Storage {
	objects, lists := storage.(collection)
	if lists && (verb == "list" || verb == "watch") {
		return shardCollection{objects, s.access.bindings}
	}
	return storage
}

func mentions(options *internalversion.ListOptions, label string) bool {
	if options.LabelSelector == nil {
		return false
	}
	requirements, _ := options.LabelSelector.Requirements()
	return slices.ContainsFunc(requirements, func(r labels.Requirement) bool { return r.Key() == label })
}

// view is nil if the request is not restricted.
func (c shardCollection) view(ctx context.Context, options *internalversion.ListOptions) (view *kcp.ShardView, err error) {
	if found := routeFrom(ctx); found.wildcard() && !mentions(options, kcp.LabelOneShard) {
		if view, err = c.views.ViewOf(ctx, found.export, found.shard); err != nil {
			return nil, unavailable(err.Error())
		}
	}
	return view, nil
}

// List implements rest.Lister. A page may have fewer objects than its limit, or none.
func (c shardCollection) List(ctx context.Context, options *internalversion.ListOptions) (runtime.Object, error) {
	if found := routeFrom(ctx); found.wildcard() && found.shard != "" && options.ResourceVersionMatch != metav1.ResourceVersionMatchExact {
		options = options.DeepCopy()
		options.ResourceVersion, options.ResourceVersionMatch = "", "" // the cache's version may be older than the last move
	}
	list, err := c.collection.List(ctx, options)
	if err != nil {
		return nil, err
	}
	page, err := meta.ListAccessor(list)
	if err != nil {
		return nil, err
	}
	if mentions(options, kcp.LabelProbe) {
		page.SetContinue(kcp.LabelProbe + routeFrom(ctx).shard)
	}
	if routeFrom(ctx).shard == "" {
		return list, nil
	}
	view, err := c.view(ctx, options)
	if view == nil {
		return list, err
	}
	page.SetRemainingItemCount(nil)
	return list, keepShown(ctx, view, list)
}

func keepShown(ctx context.Context, view *kcp.ShardView, list runtime.Object) error {
	var kept []runtime.Object
	err := meta.EachListItem(list, func(object runtime.Object) error {
		shown, err := shows(ctx, view, object)
		if shown {
			kept = append(kept, object)
		}
		return err
	})
	if err != nil {
		return unavailable("the consumers of the shard are still being loaded")
	}
	return meta.SetList(list, kept)
}

func shows(ctx context.Context, view *kcp.ShardView, object runtime.Object) (bool, error) {
	accessor, err := meta.Accessor(object)
	if err != nil {
		return false, err
	}
	return view.Shows(ctx, logicalcluster.From(accessor))
}

// Watch implements rest.Watcher. An instance isn't written when its workspace moves, so the watch ends with 410 then.
func (c shardCollection) Watch(ctx context.Context, options *internalversion.ListOptions) (watch.Interface, error) {
	view, err := c.view(ctx, options)
	if err != nil {
		return nil, err
	}
	if view != nil && !ptr.Deref(options.SendInitialEvents, false) && !view.HoldsSince(ctx, options.ResourceVersion) {
		return nil, consumersChanged()
	}
	all, err := c.collection.Watch(ctx, options)
	if err != nil || view == nil {
		return all, err
	}
	events := make(chan watch.Event)
	restricted := &shardWatch{ProxyWatcher: watch.NewProxyWatcher(events), events: events, view: view}
	go func() {
		defer close(events)
		defer all.Stop()
		if outdated := restricted.pass(ctx, all); outdated {
			restricted.send(ctx, watch.Event{Type: watch.Error, Object: &consumersChanged().ErrStatus})
		}
	}()
	return restricted, nil
}

func consumersChanged() *apierrors.StatusError {
	return apierrors.NewResourceExpired("the consumers of the shard have changed")
}

type shardWatch struct {
	*watch.ProxyWatcher
	events chan<- watch.Event
	view   *kcp.ShardView
}

// pass passes on the events that the view shows, until the watch ends.
func (w *shardWatch) pass(ctx context.Context, all watch.Interface) (outdated bool) {
	ticks := time.Tick(viewPeriod)
	for {
		select {
		case event, open := <-all.ResultChan():
			if !open {
				return w.view.Outdated(ctx)
			}
			if event.Type == watch.Bookmark || event.Type == watch.Error {
				w.send(ctx, event)
			} else if shown, err := shows(ctx, w.view, event.Object); err != nil {
				return true
			} else if shown {
				w.send(ctx, event)
			}
		case <-ticks:
			if w.view.Outdated(ctx) {
				return true
			}
		case <-w.StopChan():
			return false
		}
	}
}

func (w *shardWatch) send(ctx context.Context, event watch.Event) {
	select {
	case w.events <- event:
	case <-w.StopChan():
	case <-ctx.Done():
	}
}
