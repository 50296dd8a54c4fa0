package discovered

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
)

const (
	groups = `{"groups":[{"name":"other.org","versions":[{"version":"v3"}]},` +
		`{"name":"example.org","versions":[{"version":"v1"},{"version":"v2"}],"preferredVersion":{"version":"v2"}}]}`
	v1, v2 = "/apis/example.org/v1", "/apis/example.org/v2"
)

func resources(items string) string {
	return `{"apiVersion":"v1","kind":"APIResourceList","resources":[` + items + `]}`
}

func aggregated(freshness, items string) string {
	return `{"kind":"APIGroupDiscoveryList","items":[{"metadata":{"name":"example.org"},` +
		`"versions":[{"version":"v1","freshness":"` + freshness + `","resources":[` + items + `]}]}]}`
}

// documents are a server's answers by path. It forbids all others, and adds kcp's warning to each.
type documents map[string]string

func (d documents) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, exists := d[r.URL.Path]
	w.Header().Set("Content-Type", "application/json")
	w.Header().Set("Warning", `299 - "Some resources are temporarily unavailable"`)
	if strings.Contains(body, "APIGroupDiscoveryList") && strings.HasPrefix(r.Header.Get("Accept"), discovery.AcceptV2) {
		w.Header().Set("Content-Type", discovery.AcceptV2)
	}
	if !exists {
		w.WriteHeader(http.StatusForbidden)
	}
	_, _ = w.Write([]byte(body))
}

type failOnWarning struct{ *testing.T }

func (f failOnWarning) HandleWarningHeader(_ int, _, text string) { f.Errorf("the user sees %q", text) }

func (d documents) find(t *testing.T, verbs ...string) (schema.GroupVersionResource, error) {
	t.Helper()
	server := httptest.NewServer(d)
	defer server.Close()
	client := discovery.NewDiscoveryClientForConfigOrDie(&rest.Config{Host: server.URL, WarningHandler: failOnWarning{t}})
	group, err := Read(t.Context(), client.RESTClient(), "example.org")
	if err != nil {
		return schema.GroupVersionResource{}, err
	}
	return group.Find("widgets", verbs...)
}

func TestAKindIsFoundAsKubectlWould(t *testing.T) {
	const entry = `{"resource":"widgets","responseKind":{"kind":"Widget"},"verbs":["list","delete"]}`
	full, none := resources(`{"name":"widgets","verbs":["list","delete"]}`), resources("")
	for name, c := range map[string]struct {
		documents
		version, fault string
	}{
		"in the preferred version": {documents{"/apis": groups, v1: full, v2: full}, "v2", ""},
		"only in another version":  {documents{"/apis": groups, v1: full, v2: none}, "v1", ""},
		"another version fails":    {documents{"/apis": groups, v1: full}, "v1", ""},
		"aggregated":               {documents{"/apis": aggregated("Current", entry)}, "v1", ""},

		"no group":           {documents{"/apis": `{}`, v1: full}, "", "lacks widgets.example.org"},
		"no resource":        {documents{"/apis": groups, v1: none, v2: none}, "", "lacks widgets.example.org"},
		"only a subresource": {documents{"/apis": groups, v1: none, v2: resources(`{"name":"widgets/status","verbs":["get"]}`)}, "", "lacks"},
		"no verbs":           {documents{"/apis": groups, v1: full, v2: resources(`{"name":"widgets"}`)}, "", "without verbs"},
		"too few verbs":      {documents{"/apis": groups, v2: resources(`{"name":"widgets","verbs":["list"]}`)}, "", "without delete"},
		"not in aggregated":  {documents{"/apis": aggregated("Current", ""), v1: full}, "", "lacks"},
		"stale":              {documents{"/apis": aggregated("Stale", entry), v1: full}, "", "lacks"},
		"no JSON":            {documents{"/apis": "<html>"}, "", "reading discovery"},
	} {
		found, err := c.find(t, "list", "delete")
		if c.fault == "" {
			if err != nil || found.Version != c.version {
				t.Errorf("%s: got %v, %v", name, found, err)
			}
		} else if err == nil || !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%s: got %v, want %q", name, err, c.fault)
		}
	}
}

func TestAMissingRightIsNoMissingKind(t *testing.T) {
	for _, readable := range []documents{{}, {"/apis": groups}} {
		if _, err := readable.find(t); !apierrors.IsForbidden(err) {
			t.Errorf("%v: got %v", readable, err)
		}
	}
}
