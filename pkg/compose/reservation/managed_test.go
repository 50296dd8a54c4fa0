package reservation

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// database is of the namespaced twin if it has a namespace.
func database(t *testing.T, namespace, spec string) *unstructured.Unstructured {
	t.Helper()
	group, object := "sql.example.com", &unstructured.Unstructured{}
	if namespace != "" {
		group = "sql.m.example.com"
	}
	manifest := fmt.Appendf(nil, "{apiVersion: %s/v1, kind: Database, metadata: {name: app, namespace: %q}, spec: {%s}}", group, namespace, spec)
	if err := yaml.Unmarshal(manifest, object); err != nil {
		t.Fatal(err)
	}
	return object
}

// externalOf is zero for a managed resource that only observes.
func externalOf(managed *unstructured.Unstructured) External {
	return append(reading{isManaged: true}.externalsOf(managed), External{})[0]
}

func TestExternalNamesCollideOnlyInOnePlace(t *testing.T) {
	const local, server = "providerConfigRef: {kind: ProviderConfig, name: default}", "forProvider: {serverIdRef: {name: main}}"
	for name, test := range map[string]struct {
		in, spec, otherIn, otherSpec string
		collide                      bool
	}{
		"two namespaces":        {"a", "", "b", "", true},
		"twins":                 {"", "", "b", "providerConfigRef: {kind: ClusterProviderConfig, name: default}", true},
		"another config":        {"", "", "", "providerConfigRef: {name: north}", false},
		"configs of their own":  {"a", local, "b", local, false},
		"one namespaced config": {"a", local, "a", local, true},
		"two regions":           {"", "forProvider: {region: a}", "", "forProvider: {region: b}", false},
		"a default project":     {"", "forProvider: {project: a}", "", "", true},
		"subnets are no place":  {"", "forProvider: {subnetIdRef: {name: a}}", "", "forProvider: {subnetIdRef: {name: b}}", true},
		"servers of their own":  {"a", server, "b", server, false},
		"a resolved server":     {"", server, "", "forProvider: {serverId: one, serverIdRef: {name: main}}", true},
		"two selectors":         {"", "forProvider: {instanceSelector: {matchLabels: {of: a}}}", "", "forProvider: {instanceSelector: {matchLabels: {of: b}}}", false},
		"only observed":         {"", "", "", "managementPolicies: [Observe, LateInitialize]", false},
		"paused":                {"", "", "", "managementPolicies: []", true},
	} {
		one, other := externalOf(database(t, test.in, test.spec)), externalOf(database(t, test.otherIn, test.otherSpec))
		if one.overlaps(other) != test.collide || other.overlaps(one) != test.collide || !test.collide && one.Digest() == other.Digest() {
			t.Errorf("%s: %+v and %+v, want collide = %t", name, one, other, test.collide)
		}
	}
}

func TestASparedResourceDeletesNothing(t *testing.T) {
	for _, spec := range []string{"deletionPolicy: Delete", `managementPolicies: ["*"]`, "deletionPolicy: Orphan, managementPolicies: [Observe, Delete]"} {
		live := database(t, "", spec)
		if spared, err := withoutDeletion(live, knownkinds.Scope{Managed: true}); err != nil || !deletesExternal(live) || deletesExternal(spared) {
			t.Errorf("%s: got %v, %v", spec, spared, err)
		}
	}
}

func TestReferencedSecretsAreFoundAtAnyDepth(t *testing.T) {
	got := Site{}.ReferencedSecrets(database(t, "own", `writeConnectionSecretToRef: {name: c}, providerConfigRef: {name: none},
  forProvider: {keySecretRefs: [{name: a}, {name: ../x}, 3], users: [{passwordSecretRef: {name: b, namespace: other}}]}`))
	if want := []Secret{{Namespace: "own", Name: "a"}, {Namespace: "other", Name: "b"}, {Namespace: "own", Name: "c"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSecretsThatAPodMountsOrPullsWithAreReferenced(t *testing.T) {
	got := Site{}.ReferencedSecrets(database(t, "own", `imagePullSecrets: [{name: a}],
  volumes: [{name: x, secret: {secretName: b}}, {name: z, projected: {sources: [{secret: {name: c}}, {configMap: {name: none}}]}}]`))
	if want := []Secret{{Namespace: "own", Name: "a"}, {Namespace: "own", Name: "b"}, {Namespace: "own", Name: "c"}}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
