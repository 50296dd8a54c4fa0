package agent

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"path"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/internal/agent/instance"
)

var stores = schema.GroupVersionResource{Group: "example.org", Version: "v1", Resource: "stores"}

// answering is a client for a server whose answers depend on the last part of the path.
func answering(t *testing.T, answer func(name string) (code int, body string)) *client {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		if request.Method != http.MethodGet {
			t.Errorf("unexpected write: %s %s", request.Method, request.URL)
		}
		code, body := answer(path.Base(request.URL.Path))
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(code)
		fmt.Fprint(w, body)
	}))
	t.Cleanup(server.Close)
	c, err := newClient(&rest.Config{Host: server.URL}, instance.InWorkspace)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestAnAPIIsAbsentOnlyIfKcpConfirmsIt(t *testing.T) {
	const (
		none      = `{"items": []}`
		pending   = `{"items": [{"spec": {"reference": {"export": {"name": "stores.example.org"}}}}]}`
		boundWith = `{"items": [{"status": {"boundResources": [{"group": "example.org", "resource": "stores"}], "conditions": [%s]}}]}`
	)
	bound, withdrawn := fmt.Sprintf(boundWith, ""), fmt.Sprintf(boundWith, `{"type": "APIExportValid", "reason": "APIExportNotFound"}`)
	for name, c := range map[string]struct {
		bindings string
		list     int
		// openFor is how often the workspace can be read.
		openFor int32
		want    bool
	}{
		"unbound":                 {none, http.StatusNotFound, 2, true},
		"withdrawn":               {withdrawn, http.StatusNotFound, 2, true},
		"forbidden":               {bound, http.StatusForbidden, 2, true},
		"krop is down":            {bound, http.StatusServiceUnavailable, 2, false},
		"not bound yet":           {pending, http.StatusNotFound, 2, false},
		"the bindings are cut":    {`{"items": [`, http.StatusNotFound, 2, false},
		"the workspace is closed": {none, http.StatusForbidden, 0, false},
		"the workspace closes":    {bound, http.StatusForbidden, 1, false},
	} {
		var reads atomic.Int32
		workspace := answering(t, func(name string) (int, string) {
			switch {
			case name == "apibindings":
				return http.StatusOK, c.bindings
			case name == stores.Resource:
				return c.list, ""
			case reads.Add(1) > c.openFor:
				return http.StatusForbidden, ""
			default:
				return http.StatusOK, `{"apiVersion": "core.kcp.io/v1alpha1", "kind": "LogicalCluster"}`
			}
		})
		if got := isAbsent(t.Context(), workspace, stores); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestAnAbsenceCountsOnlyAfterAWhile(t *testing.T) {
	var a absence
	first := time.Now()
	for _, after := range []time.Duration{0, goneAfter - time.Second, goneAfter} {
		if got := a.lasts(first.Add(after)); got != (after == goneAfter) {
			t.Errorf("after %s: %t", after, got)
		}
	}
}
