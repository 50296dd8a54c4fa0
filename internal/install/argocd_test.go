package install

import (
	"maps"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/manifests"
)

func TestThePatchForArgoCDHasOnlyHealthChecks(t *testing.T) {
	settings := Settings{User: "krop", Home: "root:krop"}
	script, err := Manifests("argocd", settings)
	must(t, err)
	bindingScript, err := manifests.Applied.ReadFile(bindingHealthCheck)
	must(t, err)
	settings.Patch, settings.Kinds = true, []string{"Project.example.org", "APIBinding.apis.kcp.io"}
	content, err := Manifests("argocd", settings)
	must(t, err)

	var patch map[string]map[string]string
	must(t, yaml.Unmarshal(content, &patch))
	want := map[string]string{
		"resource.customizations.health.apis.kcp.io_APIBinding":                         string(bindingScript),
		"resource.customizations.health.example.org_Project":                            string(script),
		"resource.customizations.health.krop.opendefense.cloud_Package":                 string(script),
		"resource.customizations.health.krop.opendefense.cloud_ResourceGraphDefinition": string(script),
	}
	if len(patch) != 1 || !maps.Equal(patch["data"], want) {
		t.Errorf("got:\n%s", content)
	}
}

func TestFlagsThatWouldAddNoHealthCheckAreRejected(t *testing.T) {
	for _, each := range []struct {
		set        string
		patch      bool
		kind, want string
	}{
		{"argocd", true, "projects.example.org", "not a kind"},
		{"argocd", true, "Project", "not a kind"},
		{"argocd", true, "Project.example.org/v1", "not a kind"},
		{"argocd", true, "*.example.org", "not a kind"},
		{"argocd", false, "Project.example.org", "--kinds is only"},
		{"host", true, "Project.example.org", "--patch is only"},
	} {
		_, err := Manifests(each.set, Settings{User: "krop", Home: "root:krop", Patch: each.patch, Kinds: []string{each.kind}})
		if err == nil || !strings.Contains(err.Error(), each.want) {
			t.Errorf("%+v: %v", each, err)
		}
	}
}
