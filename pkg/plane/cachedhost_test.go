package plane

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// gateway lists one child, and keeps its watch open when the cluster is swapped.
type gateway struct{ swappable }

func (g *gateway) RoundTrip(request *http.Request) (*http.Response, error) {
	switch query := request.URL.Query(); {
	case query.Has("watch"):
		<-request.Context().Done()
		return nil, request.Context().Err()
	case query.Has("labelSelector"):
		const list = `{"metadata":{"resourceVersion":"1"},"items":[{"metadata":{"name":"a","uid":"a","resourceVersion":"1"}}]}`
		return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(list))}, nil
	default:
		return g.swappable.RoundTrip(request)
	}
}

func TestNoChildStaysCachedOnceAnotherHostHasAnswered(t *testing.T) {
	host, child := &gateway{}, Object{GVR: schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}, Name: "a"}
	user := &rest.Config{Host: "http://127.0.0.1", Transport: host}
	set, err := New(Config{Kcp: user, Host: user, Consumers: struct{ Consumers }{}, Cache: childcache.New(childcache.DefaultBytes)})
	if err == nil {
		set, err = set.WithPinnedHost(fixedPin("first"))
	}
	if err != nil {
		t.Fatal(err)
	}
	listing, listed := context.WithTimeout(t.Context(), time.Minute)
	defer listed()
	go func() {
		_ = set.Watch(t.Context(), v1alpha1.TargetHost, v1alpha1.ExportKey{}, "any", child.GVR, func(watch.EventType, metav1.Object) { listed() })
	}()
	<-listing.Done()
	isCached := func() bool {
		return set.cache.Get(childcache.Scope{Server: set.host.cacheKey, GVR: child.GVR}, childcache.Name{Name: child.Name}, 0) != nil
	}
	if err := set.VerifyHost(t.Context()); err != nil || !isCached() {
		t.Fatalf("the right host: %v, cached: %v", err, isCached())
	}
	host.isSwapped.Store(true)
	if err := set.VerifyHost(t.Context()); !errors.Is(err, ErrWrongHost) || isCached() {
		t.Errorf("another host: %v, cached: %v", err, isCached())
	}
}
