package agent

import (
	"net/http"
	"slices"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// withVersions stores the first.
func withVersions(names ...string) *apiextensionsv1.CustomResourceDefinition {
	crd := &apiextensionsv1.CustomResourceDefinition{}
	crd.ResourceVersion, crd.Status.StoredVersions = "1", names
	for i, name := range names {
		crd.Spec.Versions = append(crd.Spec.Versions, apiextensionsv1.CustomResourceDefinitionVersion{Name: name, Served: true, Storage: i == 0})
	}
	return crd
}

func TestADefinitionWithoutTheAgentsMarkIsNotTaken(t *testing.T) {
	a := &agent{local: answering(t, func(string) (int, string) {
		return http.StatusOK, `{"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}`
	})}
	if _, err := a.installerOf("stores.example.org").read(t.Context()); api.ProblemOf(err, "").Reason != api.ReasonForeignDefinition {
		t.Errorf("got %v", err)
	}
}

func TestTheVersionThatTheClusterStoresIsNotRemoved(t *testing.T) {
	handedOver := withVersions("v1", "v2")
	slices.Reverse(handedOver.Spec.Versions)
	for _, installed := range []*apiextensionsv1.CustomResourceDefinition{withVersions("v1"), handedOver} {
		_, err := idleAgent(t).installerOf("stores.example.org").install(t.Context(), installed, withVersions("v2"), "shop")
		if api.ProblemOf(err, "").Reason != api.ReasonNotServed {
			t.Errorf("%v: got %v", installed.Spec.Versions, err)
		}
	}
}

func TestAnEarlierVersionStaysUntilAllInstancesAreRewritten(t *testing.T) {
	for _, unread := range []string{"stores", "a"} {
		a := &agent{local: answering(t, func(name string) (int, string) {
			if name == unread {
				return http.StatusInternalServerError, ""
			}
			return http.StatusOK, `{"apiVersion": "meta.k8s.io/v1", "kind": "PartialObjectMetadataList", "items": [{"metadata": {"name": "a"}}]}`
		})}
		installed, next := withVersions("v2", "v1"), withVersions("v2")
		if err := a.installerOf("stores.example.org").migrate(t.Context(), installed, next); !apierrors.IsInternalError(err) {
			t.Errorf("%s is unread: got %v", unread, err)
		}
		if withStoredVersions(next, installed); len(next.Spec.Versions) != 2 {
			t.Errorf("%s is unread: the next definition has %v", unread, next.Spec.Versions)
		}
	}
}
