package agent

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/agent/instance"
	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

func TestAWriteIsOnlyRepeatedOnRequest(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.Header().Set("Retry-After", "0")
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer server.Close()
	c, err := newClient(&rest.Config{Host: server.URL}, instance.InWorkspace)
	if err != nil {
		t.Fatal(err)
	}
	secrets := c.objects.Resource(api.Secrets).Namespace("default")
	ctx, _ := withWarnings(t.Context())
	if err := secrets.Delete(ctx, "a", metav1.DeleteOptions{}); !apierrors.IsServiceUnavailable(err) || requests.Load() != 1 {
		t.Errorf("a pass has sent %d requests: %v", requests.Load(), err)
	}
	if err := secrets.Delete(withRetries(ctx), "a", metav1.DeleteOptions{}); !apierrors.IsServiceUnavailable(err) || requests.Load() <= 2 {
		t.Errorf("the webhook has sent %d requests: %v", requests.Load()-1, err)
	}
}
