package functionimage

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	applycorev1 "k8s.io/client-go/applyconfigurations/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// Whoever owns a host can write any address into the status of a Service.
func TestALoadBalancerIsOnlyCalledIfItsAddressIsAllowedForTheProvider(t *testing.T) {
	s := newScene(t)
	s.deploy()
	balancer := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(balancer.Close)
	address := balancer.Listener.Addr().String()
	patch := func(text string, subresource ...string) {
		_, err := s.admin.CoreV1().Services(s.Namespace).Patch(t.Context(), s.name, types.MergePatchType, []byte(text), metav1.PatchOptions{}, subresource...)
		must(t, err)
	}
	patch(`{"spec": {"type": "LoadBalancer"}}`)
	patch(`{"status": {"loadBalancer": {"ingress": [{"ip": "127.0.0.1"}]}}}`, "status")
	for provider, want := range map[string]error{"provider1": nil, "other": dialer.ErrNotAllowed} {
		var err error
		s.Allowed, err = dialer.Parse([]string{provider + "=" + address})
		must(t, err)
		dial := s.client().Dial
		if dial == nil {
			t.Fatal("any address would be called")
		}
		connection, err := dial(t.Context(), "tcp", address)
		if !errors.Is(err, want) {
			t.Errorf("allowed for %s: got %v, want %v", provider, err, want)
		}
		if err == nil {
			must(t, connection.Close())
		}
	}
}

// ownHost is a provider's Host that leads to the test's kube-apiserver.
type ownHost struct{ connection *plane.HostConnection }

func (h ownHost) Connection(context.Context, v1alpha1.HostKey) (*plane.HostConnection, error) {
	return h.connection, nil
}

func (h ownHost) Await(context.Context, v1alpha1.HostKey) *plane.HostConnection { return h.connection }

// That address would lead into krop's own cluster.
func TestTheClusterIPOnAProvidersHostIsNoEndpoint(t *testing.T) {
	s := newScene(t)
	planes := s.Planes.(*plane.Set)
	identity, err := plane.IdentifyHost(t.Context(), s.admin.Discovery().RESTClient(), "")
	must(t, err)
	connection, err := planes.ConnectHost(server.Admin, v1alpha1.HostSpec{Identity: identity})
	must(t, err)
	t.Cleanup(connection.Close)
	s.Planes = planes.WithHosts(ownHost{connection})
	s.f.Spec.Host = "eu"
	_, err = s.admin.CoreV1().Namespaces().Apply(t.Context(), applycorev1.Namespace(v1alpha1.FunctionsNamespace), metav1.ApplyOptions{FieldManager: "test"})
	must(t, err)
	s.deploy()
	_, err = s.Endpoint(t.Context(), s.f)
	fails(t, err, v1alpha1.ReasonPodsNotReady, "has no load balancer yet")
}
