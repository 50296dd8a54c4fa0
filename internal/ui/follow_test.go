package ui

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// TestInstancesOfOneNameAreCountedInEachWorkspace reads a list over all workspaces, as kcp answers it.
func TestInstancesOfOneNameAreCountedInEachWorkspace(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("sendInitialEvents") != "" {
			http.Error(w, "a list, please", http.StatusBadRequest)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		if r.URL.Query().Get("watch") != "" {
			<-r.Context().Done()
			return
		}
		const instance = `{"apiVersion":"example.org/v1","kind":"Widget","metadata":{"namespace":"default","name":"one","resourceVersion":"5",
			"annotations":{"kcp.io/cluster":%q}},"status":{"composition":{"graphRevision":3}}}`
		fmt.Fprintf(w, `{"apiVersion":"example.org/v1","kind":"WidgetList","metadata":{"resourceVersion":"5"},"items":[`+instance+","+instance+"]}", "a", "b")
	}))
	t.Cleanup(server.Close)
	client, err := dynamic.NewForConfig(&rest.Config{Host: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	widgets := client.Resource(schema.GroupVersionResource{Group: "example.org", Version: "v1", Resource: "widgets"})
	if found := count(t.Context(), newFollower(t.Context()).follow(onlyRevision, source{client: widgets})); found[3] != 2 {
		t.Errorf("counted %v, want 2 of revision 3", found)
	}
}
