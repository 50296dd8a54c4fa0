package servedkinds

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
)

func TestASlowGroupDoesNotDelayTheKindOfAnother(t *testing.T) {
	asked, release, listed := make(chan struct{}, 2), make(chan struct{}), make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch r.URL.Path {
		case "/openapi/v3":
			fmt.Fprint(w, `{"paths": {"apis/a.io/v1": {"serverRelativeURL": "/a"}, "apis/slow.io/v1": {"serverRelativeURL": "/slow"}}}`)
		case "/a":
			fmt.Fprint(w, `{"components": {"schemas": {"Soup": {"x-kubernetes-group-version-kind": [{"kind": "Soup"}],
				"properties": {"status": {"properties": {"composition": {"properties": {"graphRevision": {}}}}}}}}}}`)
		case "/apis/a.io/v1":
			fmt.Fprint(w, `{"resources": [{"name": "soups", "kind": "Soup"}]}`)
		default:
			asked <- struct{}{}
			<-release
		}
	}))
	defer server.Close()
	defer close(release)
	k, err := New(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	go func() {
		_, _ = k.Preferred() // it ends with the test, or with the client's timeout
		close(listed)
	}()
	<-asked
	if kind, err := k.Find(metav1.GroupVersionResource{Group: "a.io", Resource: "soups"}); err != nil || kind.Kind != "Soup" {
		t.Errorf("got %v, %v", kind, err)
	}
	select {
	case <-listed:
		t.Error("it has waited for the slow group")
	default:
	}
}
