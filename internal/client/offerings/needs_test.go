package offerings

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"k8s.io/client-go/rest"
)

// forged is the export NAME.example.org, whose identity is its name. It claims that of needs, and says that it is at source.
type forged struct{ needs, source string }

// planOf plans root:a:apps.example.org among exports, by WORKSPACE/NAME. A real krop would revert their annotations.
func planOf(t *testing.T, exports map[string]forged, options Options) *Plan {
	t.Helper()
	mux := http.NewServeMux()
	mux.HandleFunc("/", func(_ http.ResponseWriter, r *http.Request) { t.Errorf("unexpected %s %s", r.Method, r.URL) })
	mux.HandleFunc("GET /clusters/own/apis/apis.kcp.io/v1alpha2/apibindings", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `{"kind": "APIBindingList", "items": [{"metadata": {"name": "taken"}}, {"metadata": {"name": "gone"},
			"spec": {"reference": {"export": {"path": "root:a", "name": "gone.example.org"}}},
			"status": {"boundResources": [{"group": "example.org", "resource": "gone", "schema": {"identityHash": "gone"}}]}}]}`)
	})
	mux.HandleFunc("GET /clusters/root:a/apis/apis.kcp.io/v1alpha2/apiexports/gone.example.org", http.NotFound)
	mux.HandleFunc("GET /clusters/{path}/apis/apis.kcp.io/v1alpha2/apiexports/{name}", func(w http.ResponseWriter, r *http.Request) {
		path, name := r.PathValue("path"), strings.TrimSuffix(r.PathValue("name"), ".example.org")
		found, exists := exports[path+"/"+name]
		if !exists {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		claim := `{"resource": "configmaps", "verbs": ["*"]}`
		if found.needs != "" {
			claim = fmt.Sprintf(`{"group": "example.org", "resource": %q, "identityHash": %[1]q, "verbs": ["*"]}`, found.needs)
		}
		fmt.Fprintf(w, `{"kind": "APIExport", "metadata": {"annotations": {"kcp.io/cluster": %q, "extra.apis.kcp.io/krop-needs": %q}},
			"spec": {"resources": [{"group": "example.org", "name": %q}], "permissionClaims": [%s]}, "status": {"identityHash": %[3]q}}`,
			path, found.needs+".example.org="+found.source, name, claim)
	})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		mux.ServeHTTP(w, r)
	}))
	defer server.Close()
	client, err := New(&rest.Config{Host: server.URL + "/clusters/own"}, options)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := client.Plan(t.Context(), Name{"root:a", "apps.example.org"})
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestANeedIsBoundOnlyIfAClaimProvesIt(t *testing.T) {
	yes := Options{Confirm: func(Step) bool { return true }}
	exports := map[string]forged{"root:a/nets": {}, "root:a/taken": {}, "root:a/loops": {"apps", "apps.example.org"}, "root:b/nets": {"ips", "ips.example.org"}, "root:b/ips": {}}
	for name, c := range map[string]struct {
		apps              forged
		options           Options
		bindings, warning string
	}{
		"the same provider":      {forged{"nets", "nets.example.org"}, Options{}, "nets apps", ""},
		"another, confirmed":     {forged{"nets", "root:b:nets.example.org"}, yes, "ips? nets? apps", ""},
		"another, not confirmed": {forged{"nets", "root:b:nets.example.org"}, Options{}, "apps", "--yes"},
		"a rejected claim":       {forged{"nets", "nets.example.org"}, Options{Reject: []string{"nets.example.org"}}, "apps", ""},
		"not wanted":             {forged{"nets", "nets.example.org"}, Options{SkipNeeds: true}, "apps", ""},
		"no claim":               {forged{"", "x,configmaps=nets.example.org,nets.example.org=nets.example.org"}, yes, "apps", ""},
		"an unrelated export":    {forged{"nets", "root:b:ips.example.org"}, yes, "apps", "identity"},
		"an unreadable export":   {forged{"nets", "root:c:nets.example.org"}, yes, "apps", "nets.example.org:bind"},
		"no path":                {forged{"nets", "root/../x?:nets.example.org"}, yes, "apps", "ask the provider"},
		"all workspaces":         {forged{"nets", "*:nets.example.org"}, yes, "apps", "ask the provider"},
		"no name":                {forged{"nets", "nets; id"}, yes, "apps", "ask the provider"},
		"a withdrawn export":     {forged{"gone", "gone.example.org"}, yes, "apps", "withdrawn"},
		"a loop":                 {forged{"loops", "loops.example.org"}, yes, "loops apps", ""},
		"a name in use":          {forged{"taken", "taken.example.org"}, yes, "taken.example.org apps", ""},
	} {
		exports["root:a/apps"] = c.apps
		plan := planOf(t, exports, c.options)
		var bindings []string
		for _, step := range plan.Steps {
			bindings = append(bindings, step.Binding+map[bool]string{true: "?"}[step.NeedsConfirmation])
		}
		warnings := strings.Join(plan.Warnings, "\n")
		if strings.Join(bindings, " ") != c.bindings || !strings.Contains(warnings, c.warning) || c.warning == "" && warnings != "" {
			t.Errorf("%s: got %v with %q, want %s with %q", name, bindings, warnings, c.bindings, c.warning)
		}
	}
}

func TestNeedsAreBounded(t *testing.T) {
	exports, last := map[string]forged{}, "apps"
	for i := range 2 * maxNeeds {
		next := fmt.Sprint("need", i)
		exports["root:a/"+last], last = forged{next, next + ".example.org"}, next
	}
	if plan := planOf(t, exports, Options{}); len(plan.Steps) != maxNeeds+1 || len(plan.Warnings) != 1 {
		t.Errorf("got %d steps with %q", len(plan.Steps), plan.Warnings)
	}
}

func TestTheDigestChangesWithTheClaims(t *testing.T) {
	digest := func(apps forged) string { return planOf(t, map[string]forged{"root:a/apps": apps}, Options{}).Digest() }
	if first, again, other := digest(forged{}), digest(forged{}), digest(forged{needs: "nets"}); first != again || first == other {
		t.Errorf("got %s, then %s, and %s for other claims", first, again, other)
	}
}
