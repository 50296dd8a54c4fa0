package cli

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"k8s.io/cli-runtime/pkg/genericclioptions"
)

func TestAKindWithItsGroupNeedsNoOtherGroup(t *testing.T) {
	answers := map[string]string{
		"/apis/a.io":    `{"name": "a.io", "versions": [{"groupVersion": "a.io/v1", "version": "v1"}]}`,
		"/apis/a.io/v1": `{"resources": [{"name": "soups", "kind": "Soup"}]}`,
		"/openapi/v3":   `{"paths": {"apis/a.io/v1": {"serverRelativeURL": "/openapi/v3/apis/a.io/v1"}}}`,
		"/openapi/v3/apis/a.io/v1": `{"components": {"schemas": {"Soup": {
			"x-kubernetes-group-version-kind": [{"group": "a.io", "version": "v1", "kind": "Soup"}]}}}}`,
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if answers[r.URL.Path] == "" {
			t.Errorf("%s was read", r.URL.Path)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, answers[r.URL.Path])
	}))
	defer server.Close()
	kubectl := genericclioptions.NewConfigFlags(true)
	kubectl.APIServer, kubectl.CacheDir, kubectl.KubeConfig = &server.URL, new(t.TempDir()), new(os.DevNull)
	if kind, err := findOrderedKind(t.Context(), kubectl, "Soup.a.io"); err != nil || kind.Resource.Resource != "soups" {
		t.Errorf("got %v, %v", kind, err)
	}
}
