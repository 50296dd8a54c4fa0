package setupcheck

import (
	"context"
	"fmt"
	"net/http"
	"path"
	"strings"
	"testing"
)

func TestAWarningSaysThatEverybodyMayBecomeAProvider(t *testing.T) {
	const rule = `{"rules": [{"apiGroups": ["apis.kcp.io"], "resources": ["apiexports"], "resourceNames": [%q], "verbs": [%q]}]}`
	roles := map[string]string{
		"krop-binder":       fmt.Sprintf(rule, "krop.opendefense.cloud", "bind"),
		"krop-usage-binder": fmt.Sprintf(rule, "usages.krop.opendefense.cloud", "bind"),
		"reader":            fmt.Sprintf(rule, "krop.opendefense.cloud", "get"),
		"all":               `{"rules": [{"apiGroups": ["*"], "resources": ["*"], "verbs": ["*"]}]}`,
	}
	for _, test := range []struct{ role, group, want string }{
		{"krop-binder", "system:authenticated", "shared host, where all providers have krop's rights. Name the providers' group"},
		{"krop-binder", "providers", ""},
		{"krop-usage-binder", "system:authenticated", ""},
		{"reader", "system:authenticated", ""},
		{"deleted", "system:authenticated", ""},
		{"all", "system:authenticated", `ClusterRoleBinding "all" in root:krop`},
		{"cluster-admin", "system:authenticated", `ClusterRoleBinding "cluster-admin" in root:krop`},
	} {
		a := attemptAt(t, func(w http.ResponseWriter, request *http.Request) {
			switch name := path.Base(request.URL.Path); {
			case name == "clusterrolebindings":
				_, _ = fmt.Fprintf(w, `{"items": [{"metadata": {"name": %[1]q}, "roleRef": {"name": %[1]q}, "subjects": [{"kind": "Group", "name": %q}]}]}`, test.role, test.group)
			case roles[name] != "":
				_, _ = w.Write([]byte(roles[name]))
			default:
				w.WriteHeader(http.StatusNotFound)
			}
		})
		got := binders{a}.warnAfter(passing)(t.Context())
		if got.Result != OK || !strings.Contains(got.Warning, test.want) || (got.Warning == "") != (test.want == "") {
			t.Errorf("%s for %s: %+v", test.role, test.group, got)
		}
	}
}

func TestRolesThatCannotBeReadAreNoAllClear(t *testing.T) {
	a := attemptAt(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusForbidden) })
	if got := (binders{a}).warnAfter(passing)(t.Context()); got.Result != OK || !strings.HasPrefix(got.Warning, "Cannot tell") {
		t.Errorf("got %+v", got)
	}
}

func passing(context.Context) Outcome { return passed("") }
