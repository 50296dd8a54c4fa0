package childcache

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/metadata"
	"k8s.io/client-go/rest"
)

// scripted lists a and b in a page each, and then writes a watch.
type scripted func(context.Context, *io.PipeWriter)

func (s scripted) RoundTrip(r *http.Request) (*http.Response, error) {
	query, name, next := r.URL.Query(), "a", "more"
	if query.Has("watch") {
		body, events := io.Pipe()
		go func() { s(r.Context(), events); _ = events.CloseWithError(r.Context().Err()) }()
		return &http.Response{StatusCode: http.StatusOK, Body: body}, nil
	}
	if query.Has("resourceVersion") || !query.Has("limit") || query.Get("labelSelector") != "child=yes" {
		return nil, fmt.Errorf("a list with %v", query)
	}
	if query.Has("continue") {
		name, next = "b", ""
	}
	page := fmt.Sprintf(`{"items":[{"metadata":{"name":%q,"resourceVersion":"1"}}],"kind":"ConfigMapList","metadata":{"resourceVersion":"2","continue":%q}}`, name, next)
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(page))}, nil
}

func TestOnlyAWatchThatRunsItsTimeKeepsItsObjects(t *testing.T) {
	for how, server := range map[string]scripted{
		"in time":   func(context.Context, *io.PipeWriter) { time.Sleep(time.Minute) },
		"cut":       func(context.Context, *io.PipeWriter) {},
		"hanging":   func(ctx context.Context, _ *io.PipeWriter) { <-ctx.Done() },
		"malformed": func(_ context.Context, w *io.PipeWriter) { _, _ = io.WriteString(w, "<html>"); time.Sleep(time.Minute) },
		"expired": func(_ context.Context, w *io.PipeWriter) {
			_, _ = io.WriteString(w, `{"type":"ERROR","object":{"code":410}}`)
			time.Sleep(time.Minute)
		},
	} {
		t.Run(how, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client, err := rest.UnversionedRESTClientFor(metadata.ConfigFor(&rest.Config{Host: "http://127.0.0.1", Transport: server}))
				if err != nil {
					t.Fatal(err)
				}
				c := New(DefaultBytes)
				source := c.Source(selected, client.Get)
				for _, page := range []string{"", "more"} {
					if _, err := source.ListWithContext(t.Context(), metav1.ListOptions{ResourceVersion: "0", Continue: page}); err != nil || c.IsListing() != (page == "") {
						t.Fatalf("after page %q: %v, listing: %v", page, err, c.IsListing())
					}
				}
				if hit := c.Get(scope, Name{Name: "a"}, 0); hit == nil || hit.GetKind() != "ConfigMap" || hit.GetAPIVersion() != "v1" {
					t.Fatalf("got %v", hit)
				}
				follow := func() error {
					events, err := source.WatchWithContext(t.Context(), metav1.ListOptions{TimeoutSeconds: new(int64(60))})
					if err == nil {
						<-events.ResultChan()
						events.Stop()
						time.Sleep(time.Hour)
					}
					return err
				}
				if err := follow(); err != nil {
					t.Fatal(err)
				}
				isKept := c.Get(scope, Name{Name: "b"}, 0) != nil
				if err := follow(); isKept != (how == "in time") || isKept == apierrors.IsResourceExpired(err) {
					t.Errorf("kept: %v, the next watch: %v", isKept, err)
				}
			})
		})
	}
}
