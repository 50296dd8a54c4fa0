package childcache

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utiljson "k8s.io/apimachinery/pkg/util/json"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"
	"k8s.io/utils/ptr"
)

const (
	// pageSize is that of client-go.
	pageSize = 500
	// pageTimeout is twice what API servers give a request.
	pageTimeout = 2 * time.Minute
	// overdueWatch is how long after its timeout a watch counts as hanging.
	overdueWatch = 15 * time.Second
)

// source decodes one object at a time, and only its metadata. client-go would hold a whole page, at many times its size.
type source struct {
	cache *Cache
	of    Selection
	get   func() *rest.Request
	feed  *feed // of the last list
}

// Source is for one reflector, which gets the metadata of each object after the cache has got all of it. get makes a request for the
// collection.
func (c *Cache) Source(of Selection, get func() *rest.Request) *cache.ListWatch {
	s := &source{cache: c, of: of, get: get}
	return &cache.ListWatch{ListWithContextFunc: s.list, WatchFuncWithContext: s.watch}
}

func (s *source) stream(ctx context.Context, options metav1.ListOptions) (io.ReadCloser, error) {
	options.LabelSelector = s.of.Labels.String()
	return s.get().SetHeader("Accept", runtime.ContentTypeJSON).SpecificallyVersionedParams(&options, metav1.ParameterCodec, metav1.SchemeGroupVersion).Stream(ctx)
}

func (s *source) list(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
	if options.Continue == "" {
		if s.feed != nil {
			s.feed.close()
		}
		s.feed = s.cache.openFeed(ctx, s.of)
	}
	page, err := s.page(ctx, options, func(item *metav1.PartialObjectMetadata, text json.RawMessage) { s.feed.deliver(item, text) })
	switch {
	case err != nil:
		s.feed.close()
		return nil, err
	case page.ResourceVersion == "":
		s.feed.close()
	case page.Continue == "":
		s.feed.source = s
		s.feed.listed(strings.TrimSuffix(page.Kind, "List"), page.ResourceVersion)
	}
	return page, nil
}

// visitor gets each item of a list as it is decoded.
type visitor func(item *metav1.PartialObjectMetadata, text json.RawMessage)

func (s *source) page(ctx context.Context, options metav1.ListOptions, visit visitor) (*metav1.PartialObjectMetadataList, error) {
	options.ResourceVersion = "" // with any other, the list may be old, and has no pages
	if !s.of.OnePage {
		options.Limit = pageSize // a reflector whose first list had one page asks for none again
	}
	ctx, cancel := context.WithTimeout(ctx, pageTimeout)
	defer cancel()
	body, err := s.stream(ctx, options)
	if err != nil {
		return nil, err
	}
	defer func() { _ = body.Close() }()
	page, decoder := &metav1.PartialObjectMetadataList{}, json.NewDecoder(body)
	return page, eachIn(decoder, '{', func() error {
		switch field, err := decoder.Token(); {
		case err != nil:
			return err
		case field == "kind":
			return decoder.Decode(&page.Kind)
		case field == "metadata":
			return decoder.Decode(&page.ListMeta)
		case field == "items":
			return eachIn(decoder, '[', func() error { return decodeItem(decoder, page, visit) })
		default:
			return decoder.Decode(new(json.RawMessage))
		}
	})
}

func decodeItem(decoder *json.Decoder, page *metav1.PartialObjectMetadataList, visit visitor) error {
	var text json.RawMessage
	if err := decoder.Decode(&text); err != nil {
		return err
	}
	var item metav1.PartialObjectMetadata
	if err := utiljson.Unmarshal(text, &item); err != nil {
		return err
	}
	if item.Name == "" {
		return errors.New("a listed object has no name")
	}
	visit(&item, text)
	page.Items = append(page.Items, item)
	return nil
}

// eachIn calls decode for each member of the next object or array, which may be null.
func eachIn(decoder *json.Decoder, opening json.Delim, decode func() error) error {
	switch token, err := decoder.Token(); {
	case err != nil, token == nil:
		return err
	case token != opening:
		return fmt.Errorf("malformed list: expected %s", opening)
	}
	for decoder.More() {
		if err := decode(); err != nil {
			return err
		}
	}
	_, err := decoder.Token()
	return err
}

// watch only continues a watch that has run its full time. After any other end, the server may be another one, or restored.
func (s *source) watch(_ context.Context, options metav1.ListOptions) (watch.Interface, error) {
	if s.feed.open.Err() != nil {
		return nil, apierrors.NewResourceExpired("the watch was cut")
	}
	ends := time.Now().Add(time.Duration(ptr.Deref(options.TimeoutSeconds, 0)) * time.Second)
	ctx, cancel := context.WithDeadline(s.feed.open, ends.Add(overdueWatch))
	options.Watch = true
	body, err := s.stream(ctx, options)
	if err != nil {
		cancel()
		s.feed.close()
		return nil, err
	}
	return watch.NewStreamWatcher(&events{feed: s.feed, body: body, decoder: json.NewDecoder(body), ends: ends, cancel: cancel},
		apierrors.NewClientErrorReporter(http.StatusInternalServerError, http.MethodGet, "ClientWatchDecoding")), nil
}

// events is the watch.Decoder of one watch.
type events struct {
	feed    *feed
	body    io.Closer
	decoder *json.Decoder
	ends    time.Time
	cancel  context.CancelFunc
}

func (e *events) Decode() (watch.EventType, runtime.Object, error) {
	event, object, err := e.next()
	if errors.Is(err, io.EOF) && !time.Now().Before(e.ends) {
		return "", nil, err
	}
	if err != nil || event == watch.Error {
		e.feed.close()
	}
	if errors.Is(err, context.Canceled) {
		err = io.EOF
	}
	return event, object, err
}

func (e *events) next() (watch.EventType, runtime.Object, error) {
	var event struct {
		Type   watch.EventType `json:"type"`
		Object json.RawMessage `json:"object"`
	}
	if err := e.decoder.Decode(&event); err != nil {
		return "", nil, err
	}
	if event.Type == watch.Error {
		status := &metav1.Status{}
		return event.Type, status, utiljson.Unmarshal(event.Object, status)
	}
	object := &metav1.PartialObjectMetadata{}
	if err := utiljson.Unmarshal(event.Object, object); err != nil {
		return "", nil, err
	}
	switch event.Type {
	case watch.Added, watch.Modified:
		e.feed.deliver(object, event.Object)
	case watch.Deleted:
		e.feed.deliver(object, nil)
	}
	return event.Type, object, nil
}

func (e *events) Close() {
	e.cancel()
	_ = e.body.Close()
}
