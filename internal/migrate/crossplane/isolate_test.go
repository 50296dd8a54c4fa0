package crossplane_test

import (
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
)

func TestIsolateEndsOnlyTheWarningsThatNameIt(t *testing.T) {
	for fields, remains := range map[string]string{
		"forProvider:\n    poolSelector:\n      matchLabels:\n        id: {{ $xr.spec.id }}":           "",
		"forProvider:\n    poolSelector:\n      matchLabels:\n        id: {{ $xr.spec.id | sha1sum }}": "is chosen by consumers",
		"forProvider:\n    poolSelector:\n      matchLabels:\n        id: shared":                      "is constant",
		"keySecretRef:\n    name: {{ $xr.spec.key }}\n    namespace: vault":                            "",
		"keySecretRef:\n    name: {{ $xr.spec.key }}":                                                  "any Secret",
	} {
		api := readApp(t, withClaims, templated(templateOf("a.io/v1", "Disk", `"a"`, "spec:\n  "+fields)))
		if remains != "" {
			compiledWith(t, api, crossplane.Options{Isolate: true}, remains)
			continue
		}
		with, without := compiledWith(t, api, crossplane.Options{Isolate: true}), compiledOnHost(t, api, "--isolate")
		if !with.Pipeline.Composite.Isolate || without.Pipeline.Composite.Isolate {
			t.Errorf("%s: the option doesn't follow the flag", fields)
		}
	}
}

func TestIsolateDeclaresTheClaimsSecretOnTheHost(t *testing.T) {
	api := readApp(t, withClaims, listed(`{name: a, base: {apiVersion: a.io/v1, kind: Disk}, connectionDetails: [{fromConnectionSecretKey: key}]}`))
	if got := outline(compiledWith(t, api, crossplane.Options{Isolate: true})); !strings.Contains(got, "connectionOnHost keys[krop-claim-secret]") {
		t.Errorf("the resources are %s", got)
	}
}

func TestANamespacedProviderConfigNeedsTheSetupOfNamespaces(t *testing.T) {
	bucket := func(kind string) string {
		return templateOf("s3.a.m.upbound.io/v1", "Bucket", `"a"`, "spec:\n  providerConfigRef: {name: default, kind: "+kind+"}")
	}
	for text, want := range map[string]bool{
		bucket("ProviderConfig"):        true,
		bucket("ClusterProviderConfig"): false,
		bucket("ProviderConfig") + templateOf("a.m.upbound.io/v1", "ProviderConfig", `"b"`, ""): false,
	} {
		known, err := builtin.New()
		if err != nil {
			t.Fatal(err)
		}
		_, notes, err := readApp(t, "scope: Namespaced", templated(text)).Blueprint(crossplane.Options{Kinds: known})
		got := slices.ContainsFunc(notes, func(note crossplane.Note) bool { return strings.Contains(note.Message, "namespaceObjects") })
		if err != nil || got != want {
			t.Errorf("%s: %v, %v", text, notes, err)
		}
	}
}
