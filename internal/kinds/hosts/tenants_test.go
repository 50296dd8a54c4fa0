package hosts

import (
	"encoding/base64"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

func TestAHostCannotUseAnAddressThatIsAllowedForAnotherProvider(t *testing.T) {
	s := start(t)
	cluster := httptest.NewTLSServer(http.NotFoundHandler())
	t.Cleanup(cluster.Close)
	authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: cluster.Certificate().Raw}))
	kubeconfig := fmt.Appendf(nil, `{apiVersion: v1, kind: Config, current-context: a, contexts: [{name: a, context: {cluster: a, user: a}}],
  clusters: [{name: a, cluster: {server: %q, certificate-authority-data: %q}}], users: [{name: a, user: {token: a}}]}`, cluster.URL, authority)
	workspace := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "Secret", "data": {"kubeconfig": %q}}`, base64.StdEncoding.EncodeToString(kubeconfig))
	}))
	t.Cleanup(workspace.Close)
	planes, err := plane.New(plane.Config{Kcp: &rest.Config{Host: workspace.URL}, Consumers: reachable{}})
	s.must(err)
	editAllowing := func(provider string) error {
		allowed, err := dialer.Parse([]string{provider + "=" + cluster.Listener.Addr().String()})
		s.must(err)
		s.Connector = &hostaccess.Connector{Planes: planes, Allowed: allowed}
		return s.update(func(host *unstructured.Unstructured) {
			s.must(unstructured.SetNestedField(host.Object, "next", "spec", "kubeconfigSecretRef", "name"))
		})
	}
	s.rejects(editAllowing("other"), apierrors.IsInvalid, dialer.ErrNotAllowed.Error())
	s.must(editAllowing(providerCluster.String()))
}

// reachable has no shard that is down, and no consumer.
type reachable struct{ plane.Consumers }

func (reachable) CheckReachable(logicalcluster.Name) error { return nil }
