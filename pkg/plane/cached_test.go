package plane_test

import (
	"net/http"
	"reflect"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

// boundedLists cuts lists of whole objects, as the link to a Host does.
type boundedLists struct {
	next http.RoundTripper
	most int64
}

func (b boundedLists) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := b.next.RoundTrip(request)
	if err == nil && request.URL.Query().Has("labelSelector") && !strings.Contains(request.Header.Get("Accept"), "PartialObjectMetadata") {
		response.Body = http.MaxBytesReader(nil, response.Body, b.most)
	}
	return response, err
}

func TestAListFillsTheCacheUnlessItIsTooLarge(t *testing.T) {
	for most, isCached := range map[int64]bool{64 << 20: true, 100: false} {
		host, ns := rest.CopyConfig(server.Admin), namespace(t)
		host.Wrap(func(next http.RoundTripper) http.RoundTripper { return boundedLists{next, most} })
		set, err := plane.New(plane.Config{
			Kcp: server.Admin, Host: host, HostNamespaces: []string{ns}, Consumers: planetest.Consumers(""), Cache: childcache.New(childcache.DefaultBytes),
		})
		if err != nil {
			t.Fatal(err)
		}
		p, object := planeFor(t, set, v1alpha1.TargetHost), configMap(ns, "a", map[string]any{"x": "y"})
		object.SetLabels(map[string]string{v1alpha1.LabelBlueprint: ns, v1alpha1.LabelProviderCluster: export.Cluster.String()})
		if object, err = p.Create(t.Context(), configMaps, object, write); err != nil {
			t.Fatal(err)
		}
		events := make(chan event, 10)
		go func() {
			_ = set.Watch(t.Context(), v1alpha1.TargetHost, export, ns, configMaps, func(kind watch.EventType, _ metav1.Object) { events <- event{kind: kind} })
		}()
		nextEvent(t, events)
		own, other := &childcache.Read{UID: object.GetUID()}, &childcache.Read{UID: "another"}
		for _, read := range []*childcache.Read{own, other} {
			got, err := p.Get(childcache.WithRead(t.Context(), read), plane.Object{GVR: configMaps, Namespace: ns, Name: "a"})
			if err != nil || !reflect.DeepEqual(got, object) || read.Hit != (isCached && read == own) {
				t.Errorf("with %d bytes, %+v gets %v, %v", most, read, got, err)
			}
		}
	}
}
