package policy

import (
	"net/http"
	"net/http/httptest"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/endpoints/handlers/responsewriters"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/pkg/registry"
)

// failingPlanes answer each request with the failure.
func failingPlanes(t *testing.T, failure *apierrors.StatusError) *plane.Set {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		responsewriters.WriteRawJSON(int(failure.Status().Code), responsewriters.ErrorToAPIStatus(failure), w)
	}))
	t.Cleanup(server.Close)
	planes, err := plane.New(plane.Config{Kcp: &rest.Config{Host: server.URL}, Consumers: planetest.Consumers(server.URL)})
	must(t, err)
	return planes
}

// A namespace without labels would escape the rules that select by them.
func TestOnlyANamespaceThatIsGoneCountsAsOneWithoutLabels(t *testing.T) {
	deleting := func(failure *apierrors.StatusError) *step {
		return &step{
			ctx:        t.Context(),
			admitter:   &admitter{config: Config{Planes: failingPlanes(t, failure)}, request: Request{Consumer: "consumer", Served: &registry.Served{}}},
			attributes: admission.NewAttributesRecord(nil, nil, schema.GroupVersionKind{}, "team", "one", schema.GroupVersionResource{}, "", admission.Delete, nil, false, nil),
		}
	}
	if found, err := deleting(apierrors.NewServiceUnavailable("down")).findNamespace("team"); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("in an outage: got %v and %v, want 503", found, err)
	}
	gone := apierrors.NewNotFound(schema.GroupResource{Resource: "namespaces"}, "team")
	if found, err := deleting(gone).findNamespace("team"); err != nil || found.Name != "team" {
		t.Errorf("without the namespace: got %v and %v, want that the instance can be deleted", found, err)
	}
}
