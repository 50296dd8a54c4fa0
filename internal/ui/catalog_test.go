package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"

	"k8s.io/client-go/rest"
)

func TestWhoeverMayNotListBindingsSeesAServedOfferingAsBound(t *testing.T) {
	t.Parallel()
	const export = `{"apiVersion": "apis.kcp.io/v1alpha2", "kind": "APIExport", "metadata": {"name": "%[1]s.shop.example.org"},
		"spec": {"resources": [{"group": "shop.example.org", "name": %[1]q}]}}`
	workspace := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		switch last := path.Base(r.URL.Path); last {
		case "apibindings":
			w.WriteHeader(http.StatusForbidden)
		case "apiexports":
			fmt.Fprintf(w, `{"apiVersion": "v1", "kind": "List", "items": [%s, %s]}`, fmt.Sprintf(export, "shops"), fmt.Sprintf(export, "stalls"))
		default:
			fmt.Fprint(w, shopAnswers[last])
		}
	}))
	t.Cleanup(workspace.Close)
	server, err := Listen(Config{REST: &rest.Config{Host: workspace.URL + "/clusters/root:team"}, Catalogs: []string{"root:provider"}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.listener.Close() })
	found, err := server.catalog(httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil))
	if err != nil {
		t.Fatal(err)
	}
	if offered := found.Providers[0].Offerings; len(offered) != 2 || !offered[0].Bound || offered[1].Bound {
		t.Errorf("only shops are bound, but the catalogue has %+v", found.Providers)
	}
}
