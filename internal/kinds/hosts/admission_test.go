package hosts

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/kinds/hosts/hostaccess"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

func TestAHostUsesNoSecretUnlessItsAuthorIsKnownToHaveTheRight(t *testing.T) {
	s := start(t)
	s.ctx = registry.WithAuthor(s.ctx, &user.DefaultInfo{Name: "intern"})
	for code, is := range map[int]func(error) bool{http.StatusCreated: apierrors.IsForbidden, http.StatusInternalServerError: apierrors.IsInternalError} {
		workspace := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
			if strings.Contains(request.URL.Path, "/secrets") {
				t.Error("the Secret was read")
			}
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(code)
			fmt.Fprint(w, `{"apiVersion": "authorization.k8s.io/v1", "kind": "SubjectAccessReview", "status": {"allowed": false}}`)
		}))
		t.Cleanup(workspace.Close)
		planes, err := plane.New(plane.Config{Kcp: &rest.Config{Host: workspace.URL}, Consumers: reachable{}})
		s.must(err)
		s.Connector = &hostaccess.Connector{Planes: planes}
		s.rejects(s.update(func(host *unstructured.Unstructured) {
			s.must(unstructured.SetNestedField(host.Object, "admin", "spec", "kubeconfigSecretRef", "name"))
		}), is)
	}
}
