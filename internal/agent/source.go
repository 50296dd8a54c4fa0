package agent

import (
	"context"
	"fmt"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/metadata"

	"go.opendefense.cloud/krop/internal/agent/instance"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// pageSize bounds the memory that a list takes.
	pageSize = 250
	// watchPause keeps a server that ends each watch at once from being asked without a break.
	watchPause = 250 * time.Millisecond
)

// source is a watch of metadata. client-go's reflector won't do: it holds whole lists in memory, and retries failures without telling.
// Its RetryWatcher hides all failures but 401, 403 and 410, and doesn't say when the watch is open.
type source struct {
	client                    *client
	side                      instance.Side
	resource                  schema.GroupVersionResource
	namespace, labels, fields string
	// listed gets the objects that exist at the start. If it is nil, they are not read.
	listed func(metav1.Object)
	// changed gets each object that is created, changed or deleted afterwards.
	changed func(metav1.Object)
	// deleted gets the last state of an object before changed does. It may be nil.
	deleted func(metav1.Object)
}

func (s source) objects() metadata.ResourceInterface {
	return s.client.metadata.Resource(s.resource).Namespace(s.namespace)
}

// open returns once the watch is open. follow passes its events on, until ctx ends or the watch can't be continued without a gap.
func (s source) open(ctx context.Context) (follow func() error, _ error) {
	version, err := s.list(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing %s in the %s: %w", s.resource.GroupResource(), s.side, err)
	}
	events, err := s.watch(ctx, version)
	if err != nil {
		return nil, err
	}
	return func() (err error) {
		for err == nil {
			if version, err = s.drain(events, version); err == nil && concurrent.Sleep(ctx, watchPause) == nil {
				events, err = s.watch(ctx, version)
			} else if err == nil {
				err = ctx.Err()
			}
		}
		return err
	}, nil
}

func (s source) list(ctx context.Context) (version string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	options := metav1.ListOptions{LabelSelector: s.labels, FieldSelector: s.fields, Limit: pageSize}
	if s.listed == nil {
		options.Limit = 1
	}
	for {
		page, err := s.objects().List(ctx, options)
		if err != nil {
			return "", err
		}
		if s.listed == nil {
			return page.ResourceVersion, nil
		}
		for i := range page.Items {
			s.listed(&page.Items[i])
		}
		if options.Continue = page.Continue; page.Continue == "" {
			return page.ResourceVersion, nil
		}
	}
}

// watch gives up if the server doesn't begin to answer. The watch itself lasts until ctx ends.
func (s source) watch(ctx context.Context, version string) (stream, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer time.AfterFunc(requestTimeout, cancel).Stop()
	events, err := s.objects().Watch(ctx, metav1.ListOptions{LabelSelector: s.labels, FieldSelector: s.fields, ResourceVersion: version, AllowWatchBookmarks: true})
	if err != nil {
		cancel()
		return stream{}, fmt.Errorf("watching %s in the %s: %w", s.resource.GroupResource(), s.side, err)
	}
	return stream{events, cancel}, nil
}

type stream struct {
	watch.Interface
	cancel context.CancelFunc
}

// drain returns the resourceVersion at which the next watch continues.
func (s source) drain(events stream, version string) (string, error) {
	defer events.cancel()
	defer events.Stop()
	for event := range events.ResultChan() {
		object, isObject := event.Object.(*metav1.PartialObjectMetadata)
		if !isObject {
			err := apierrors.FromObject(event.Object)
			if apierrors.HasStatusCause(err, "ClientWatchDecoding") { // a proxy has cut the stream
				return version, nil
			}
			return "", err
		}
		if event.Type == watch.Deleted && s.deleted != nil {
			s.deleted(object)
		}
		if version = object.ResourceVersion; event.Type != watch.Bookmark {
			s.changed(object)
		}
	}
	return version, nil
}
