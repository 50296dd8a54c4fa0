package ui

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
)

// shopAnswers describe a workspace with one instance, by the last part of the request's path.
var shopAnswers = map[string]string{
	"v3": `{"paths": {"apis/shop.example.org/v1": {"serverRelativeURL": "/openapi/v3/schema"}}}`,
	"schema": `{"components": {"schemas": {"Shop": {"x-kubernetes-group-version-kind": [{"kind": "Shop"}],
		"properties": {"status": {"properties": {"composition": {"properties": {"graphRevision": {}}}}}}}}}}`,
	"v1":  `{"apiVersion": "v1", "kind": "APIResourceList", "resources": [{"name": "shops", "kind": "Shop"}]}`,
	"one": `{"apiVersion": "shop.example.org/v1", "kind": "Shop", "metadata": {"name": "one", "uid": "u", "generation": 1}}`,
}

func TestAnEditIsOnlyCalledSavedOrRejectedIfTheServerSaysSo(t *testing.T) {
	t.Parallel()
	accepts := func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, shopAnswers["one"]) }
	hangs := func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }
	cuts := func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }
	answers := func(code int) http.HandlerFunc {
		return func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(code) }
	}
	type verdict struct{ saved, unanswered, mayBeSaved bool }
	for name, c := range map[string]struct {
		dryRun, write http.HandlerFunc
		want          verdict
	}{
		"it is accepted":           {accepts, accepts, verdict{saved: true}},
		"it is forbidden":          {accepts, answers(http.StatusForbidden), verdict{}},
		"it keeps conflicting":     {accepts, answers(http.StatusConflict), verdict{}},
		"the dry run hangs":        {hangs, accepts, verdict{unanswered: true}},
		"the write hangs":          {accepts, hangs, verdict{unanswered: true, mayBeSaved: true}},
		"the answer is cut":        {accepts, cuts, verdict{unanswered: true, mayBeSaved: true}},
		"a proxy has lost the way": {accepts, answers(http.StatusBadGateway), verdict{unanswered: true, mayBeSaved: true}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			edit := draft{GroupVersionResource: metav1.GroupVersionResource{Group: "shop.example.org", Resource: "shops"}, Base: &base{UID: "u", Generation: 1}}
			edit.Version, edit.Metadata.Name = "v1", "one"
			out, err := serverOfShops(t, c.dryRun, c.write).save(t.Context(), edit)
			if err != nil {
				t.Fatal(err)
			}
			if got := (verdict{out.Saved, out.Unanswered, out.MayBeSaved}); got != c.want || out.Saved == (len(out.Errors) > 0) {
				t.Errorf("got %+v with the errors %v, want %+v", got, out.Errors, c.want)
			}
		})
	}
}

func serverOfShops(t *testing.T, dryRun, write http.HandlerFunc) *Server {
	t.Helper()
	workspace := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client has left
		w.Header().Set("Content-Type", "application/json")
		switch {
		case r.Method == http.MethodGet:
			fmt.Fprint(w, shopAnswers[path.Base(r.URL.Path)])
		case r.URL.Query().Has("dryRun"):
			dryRun(w, r)
		default:
			write(w, r)
		}
	}))
	t.Cleanup(workspace.Close)
	server, err := Listen(Config{REST: &rest.Config{Host: workspace.URL, Timeout: 3 * time.Second}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.listener.Close() })
	return server
}
