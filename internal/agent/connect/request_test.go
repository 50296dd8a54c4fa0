package connect

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

var (
	apiA, apiB   = []string{"a.org"}, []string{"b.org"}
	teamX, teamY = []string{"x"}, []string{"y"}
	password     = []api.RelatedResource{{Resource: "secrets", Name: "password"}}
)

// call returns the options and the notes after a request, and stores the options in the role.
func call(role *rbacv1.ClusterRole, r Request, bound ...string) (options, notes string, _ error) {
	r.Name = "shop"
	before, err := recordOf(role, r)
	if err != nil {
		return "", "", err
	}
	o, err := r.applyTo(before.Options, bound)
	if err != nil {
		return "", "", err
	}
	stored, err := json.Marshal(o)
	if err != nil {
		return "", "", err
	}
	role.ResourceVersion, role.Annotations = "1", map[string]string{annotationOptions: string(stored)}
	lines, err := before.notesOn(o, bound)
	return strings.Join(o.summary(), " "), strings.Join(lines, "\n"), err
}

// expect takes empty options for a rejection.
func expect(t *testing.T, role *rbacv1.ClusterRole, r Request, want, says string) {
	t.Helper()
	options, notes, err := call(role, r, "a.org", "b.org")
	if err != nil {
		notes = err.Error()
	}
	if options != want || !strings.Contains(notes, says) {
		t.Errorf("got %q, want %q and the text %q in:\n%s", options, want, says, notes)
	}
}

func TestASecondCallChangesOnlyWhatItNames(t *testing.T) {
	narrow := Request{Add: Scope{APIs: apiA, Namespaces: teamX}}
	sending := Request{Add: Scope{APIs: apiA, Related: password}, Adopt: new(true), Roles: new(true)}
	elsewhere := Request{Add: narrow.Add, Server: new("https://kcp"), AgentNamespace: new("agent"), Duration: new(time.Hour)}
	for name, c := range map[string]struct {
		first, second Request
		want, says    string
	}{
		"nothing widens":         {narrow, Request{}, "api/a.org namespace/x", "Kept: api/a.org, namespace/x.\nNot connected: b.org"},
		"flags stay":             {sending, Request{Rotate: true}, "api/a.org secret/password --adopt --all-namespaces --roles", "Kept:"},
		"the same again":         {sending, sending, "api/a.org secret/password --adopt --all-namespaces --roles", "Kept:"},
		"settings stay":          {elsewhere, Request{}, "api/a.org namespace/x --agent-namespace=agent --duration=1h0m0s --workspace-url=https://kcp", "Kept:"},
		"lists grow":             {narrow, Request{Add: Scope{APIs: apiB, Namespaces: teamY}}, "api/a.org api/b.org namespace/x namespace/y", "Added: api/b.org, namespace/y."},
		"all APIs stay all":      {Request{}, Request{}, "api/a.org api/b.org --all-apis --all-namespaces", "Added: api/b.org."},
		"to all APIs":            {narrow, Request{AllAPIs: new(true)}, "api/a.org api/b.org namespace/x --all-apis", "Added: api/b.org, --all-apis."},
		"to all namespaces":      {narrow, Request{AllNamespaces: true}, "api/a.org --all-namespaces", "delete binding.krop.opendefense.cloud/shop --namespace=x"},
		"to one namespace":       {Request{}, narrow, "api/a.org namespace/x --all-apis", "delete clusterbinding.krop.opendefense.cloud/shop"},
		"flags go":               {sending, Request{Drop: Scope{Related: password}, Adopt: new(false), Roles: new(false)}, "api/a.org --all-namespaces", "k8s.io/a.org:edit"},
		"a dropped API ends all": {Request{}, Request{Drop: Scope{APIs: apiA}}, "--all-namespaces", "--revoke=a.org"},
		"the last namespace":     {narrow, Request{Drop: Scope{Namespaces: teamX}}, "", "no namespace"},
		"an unknown name":        {narrow, Request{Drop: Scope{Namespaces: teamY}}, "", "has no namespace/y"},
		"added and dropped":      {narrow, Request{Add: narrow.Add, Drop: narrow.Add}, "", "both"},
		"some and all":           {narrow, Request{Add: narrow.Add, AllNamespaces: true}, "", "either"},
		"revoked too early":      {narrow, Request{Drop: Scope{APIs: apiA}, Revoke: apiA}, "", "First drop it"},
	} {
		t.Run(name, func(t *testing.T) {
			role := &rbacv1.ClusterRole{}
			if _, notes, err := call(role, c.first, "a.org"); err != nil || notes != "" {
				t.Fatalf("the first call says %q, %v", notes, err)
			}
			expect(t, role, c.second, c.want, c.says)
		})
	}
}

func TestAnAPIThatIsNotServedStaysConnected(t *testing.T) {
	role := &rbacv1.ClusterRole{}
	if _, _, err := call(role, Request{}, "c.org"); err != nil {
		t.Fatal(err)
	}
	expect(t, role, Request{}, "api/a.org api/b.org api/c.org --all-apis --all-namespaces", "does not serve c.org")
}

func TestADamagedRecordIsNotTakenForNone(t *testing.T) {
	expect(t, &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Annotations: map[string]string{annotationOptions: "{"}}}, Request{}, "", "is invalid")
}

// releasedRole has the rules of a99e00fc's krop connect shop a.org --send=secret/password.
const releasedRole = `
metadata: {resourceVersion: "1"}
rules:
- {apiGroups: [core.kcp.io], resources: [logicalclusters], resourceNames: [cluster], verbs: [get]}
- {apiGroups: [""], resources: [namespaces], verbs: [create]}
- {apiGroups: [""], resources: [secrets], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [configmaps], verbs: [get, list, watch]}
- {apiGroups: [org], resources: [a], verbs: [get, list, watch, create, patch, delete]}
- {apiGroups: [org], resources: [b], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [secrets], verbs: [create]}
- {apiGroups: [""], resources: [secrets], resourceNames: [password], verbs: [update, delete]}
`

func TestAConnectionWithoutARecordKeepsWhatItsRoleShows(t *testing.T) {
	role := &rbacv1.ClusterRole{}
	if err := yaml.Unmarshal([]byte(releasedRole), role); err != nil {
		t.Fatal(err)
	}
	expect(t, role.DeepCopy(), Request{}, "api/a.org secret/password --all-namespaces", "opens the APIs to all namespaces")
	expect(t, role.DeepCopy(), Request{Add: Scope{APIs: apiB, Namespaces: teamX}}, "api/a.org api/b.org namespace/x secret/password", "pass them once more")
	expect(t, role.DeepCopy(), Request{Drop: Scope{Related: password}}, "", "pass --namespaces or --all-namespaces")

	role.Rules = slices.DeleteFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return rule.Resources[0] == "b" })
	expect(t, role, Request{}, "api/a.org api/b.org secret/password --all-apis --all-namespaces", "Added: api/b.org")
}
