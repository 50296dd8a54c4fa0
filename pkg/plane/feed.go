package plane

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/rest"
)

// FeedID is the same for all feeds that show the same objects with the same credentials.
type FeedID struct {
	Connection string
	Resource   schema.GroupVersionResource
	// Namespace is empty for all namespaces.
	Namespace string
	// Selector is the label selector of the List.
	Selector string
}

// Feed has the objects of one kind that a List selects. It is for a reader that needs resource versions and changes.
type Feed interface {
	ID() FeedID
	// List visits all objects, and returns the resource version of the list.
	List(ctx context.Context, visit func(*unstructured.Unstructured)) (version string, err error)
	// Version returns the resource version that a List would have now.
	Version(ctx context.Context) (string, error)
	// Watch returns the changes after a version, and bookmarks. ctx only bounds the opening. The stream ends after its lifetime, which
	// is in whole seconds, or with the connection.
	Watch(ctx context.Context, after string, lifetime time.Duration) (FeedStream, error)
}

// FeedStream is one watch. It is never resumed.
type FeedStream interface {
	// Next waits for an event. It fails when the watch has ended.
	Next() (watch.EventType, *unstructured.Unstructured, error)
	// Close may be called concurrently, and more than once.
	Close()
}

// MaxEventBytes is above what etcd stores by default. A larger event ends its FeedStream.
const MaxEventBytes = 2 << 20

// hostFeed implements Feed. Its methods work on copies of a listing that has not begun.
type hostFeed struct{ listing }

func (f hostFeed) ID() FeedID {
	return FeedID{Connection: f.connection.cacheKey, Resource: f.gvr, Namespace: f.namespace, Selector: f.options.Labels.String()}
}

func (f hostFeed) List(ctx context.Context, visit func(*unstructured.Unstructured)) (string, error) {
	f.options.Visit = visit
	err := f.allPages(ctx)
	return f.version, err
}

func (f hostFeed) Version(ctx context.Context) (string, error) {
	f.options.Visit = func(*unstructured.Unstructured) {}
	f.options.Limit = 0 // a page has one more
	err := f.page(ctx)
	return f.version, err
}

func (f hostFeed) Watch(ctx context.Context, after string, lifetime time.Duration) (FeedStream, error) {
	options := &metav1.ListOptions{
		Watch: true, AllowWatchBookmarks: true, ResourceVersion: after, TimeoutSeconds: new(int64(lifetime.Seconds())), LabelSelector: f.options.Labels.String(),
	}
	// The server's own client ends each request after 32 seconds.
	client, err := rest.UnversionedRESTClientFor(dynamic.ConfigFor(f.connection.config))
	if err != nil {
		return nil, fmt.Errorf("client for %s: %w", f.connection.config.Host, err)
	}
	request := client.Get().AbsPath(resourcePath(f.gvr, f.namespace)...).SetHeader("Accept", runtime.ContentTypeJSON).
		SpecificallyVersionedParams(options, scheme.ParameterCodec, metav1.Unversioned).MaxRetries(0)
	var events FeedStream
	err = f.within(ctx, func(opening context.Context) error {
		open, cancel := context.WithTimeout(f.connection.open, lifetime)
		defer context.AfterFunc(opening, cancel)()
		body, err := request.Stream(open)
		if err != nil {
			cancel()
			return err
		}
		context.AfterFunc(open, func() { _ = body.Close() })
		lines := bufio.NewScanner(body)
		lines.Buffer(nil, MaxEventBytes)
		events = eventLines{lines, cancel}
		return nil
	})
	return events, err
}

// eventLines implements FeedStream. client-go's decoder would read an event of any size, and a tenant may have chosen the server.
type eventLines struct {
	lines  *bufio.Scanner
	cancel context.CancelFunc
}

func (e eventLines) Close() { e.cancel() }

func (e eventLines) Next() (watch.EventType, *unstructured.Unstructured, error) {
	if !e.lines.Scan() {
		return "", nil, cmp.Or(e.lines.Err(), io.EOF)
	}
	var event struct {
		Type   watch.EventType           `json:"type"`
		Object unstructured.Unstructured `json:"object"`
	}
	if err := utiljson.Unmarshal(e.lines.Bytes(), &event); err != nil {
		return "", nil, fmt.Errorf("reading an event: %w", err)
	}
	if event.Type == watch.Error {
		return "", nil, apierrors.FromObject(&event.Object)
	}
	return event.Type, &event.Object, nil
}
