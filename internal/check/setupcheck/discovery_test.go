package setupcheck

import (
	"net/http"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
)

func ownKind(plural string, storedByKcp bool) kcp.OwnKind {
	definition := &apiextensionsv1.CustomResourceDefinition{}
	definition.Spec.Names.Plural = plural
	return kcp.OwnKind{Definition: definition, StoredByKcp: storedByKcp}
}

func TestARouteNeedsKropsKindsInDiscovery(t *testing.T) {
	const hosts = `{"name":"hosts","verbs":["get","list","watch"]}`
	for name, c := range map[string]struct {
		code      int
		resources string
		want      Result
		says      string
	}{
		"all kinds":        {200, hosts + `,{"name":"orphans","verbs":["get","list","watch"]}`, OK, "reaches krop"},
		"a missing kind":   {200, hosts, Failed, "discovery lacks orphans"},
		"a missing verb":   {200, hosts + `,{"name":"orphans","verbs":["get","list"]}`, Failed, "without watch"},
		"discovery fails":  {500, "", Failed, "reading discovery"},
		"no right to read": {403, "", OK, "Warning: You may not read discovery"},
	} {
		a := attemptAt(t, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			switch strings.TrimPrefix(r.URL.Path, "/clusters/root:provider") {
			case "/apis":
				w.WriteHeader(c.code)
				_, _ = w.Write([]byte(`{"groups":[{"name":"` + v1alpha1.GroupVersion.Group + `","versions":[{"version":"v1alpha1"}]}]}`))
			case "/apis/" + v1alpha1.GroupVersion.String():
				_, _ = w.Write([]byte(`{"apiVersion":"v1","kind":"APIResourceList","resources":[` + c.resources + `]}`))
			default:
				w.Header().Set(kcp.HeaderServedBy, "krop")
				_, _ = w.Write([]byte(`{}`))
			}
		})
		a.probes = map[string]answer{}
		a.Kinds = []kcp.OwnKind{ownKind("hosts", false), ownKind("usages", true), ownKind("orphans", false)}
		a.step(t.Context(), "route", "beta", (&route{attempt: a, workspace: "root:provider"}).checkRoute)
		if report := a.report.String(); a.report.Steps[0].Result != c.want || !strings.Contains(report, c.says) {
			t.Errorf("%s:\n%s", name, report)
		}
	}
}
