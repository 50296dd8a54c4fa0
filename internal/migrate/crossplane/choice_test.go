package crossplane_test

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/compat"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// withThreeCompositions imports a definition with more fields in its spec, and with a schema.
func withThreeCompositions(t *testing.T, more, schema string) (*v1alpha1.ResourceGraphDefinition, []crossplane.Note) {
	t.Helper()
	objects := []*unstructured.Unstructured{parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v2,
  kind: CompositeResourceDefinition, spec: {group: example.org, names: {kind: App, plural: apps},
  versions: [{name: v1, schema: {openAPIV3Schema: `+schema+`}}], `+more+`}}`)}
	for _, metadata := range []string{"name: c", "name: b, labels: {cloud: x, tier: paid}", "name: a, labels: {cloud: x, tier: free}"} {
		objects = append(objects, parse[*unstructured.Unstructured](t, `{apiVersion: apiextensions.crossplane.io/v1, kind: Composition,
  metadata: {`+metadata+`}, spec: {compositeTypeRef: {apiVersion: example.org/v1, kind: App}, pipeline: [{step: one, functionRef: {name: one},
  input: {apiVersion: pt.fn.crossplane.io/v1beta1, kind: Resources, resources: [{name: a, base: {apiVersion: v1, kind: ConfigMap}}]}}]}}`))
	}
	return blueprintOf(t, objects)
}

// checkWrites creates an instance with the first spec, and updates it to the others. want is in the errors; empty if there are none.
func checkWrites(t *testing.T, blueprint *v1alpha1.ResourceGraphDefinition, want string, specs ...string) {
	t.Helper()
	known, _ := builtin.New()
	program, errs := kro.Compile(blueprint, v1alpha1.ExportKey{Cluster: "provider"}, known, kro.Limits{})
	if len(errs) > 0 {
		t.Fatal(errs)
	}
	of, err := kind.Of(program)
	if err != nil {
		t.Fatal(err)
	}
	var old *unstructured.Unstructured
	for _, spec := range specs {
		instance := parse[*unstructured.Unstructured](t, `{apiVersion: example.org/v1, kind: App, metadata: {namespace: a, name: b, resourceVersion: "1"}, spec: `+spec+`}`)
		errs, old = append(errs, of.Normalize(t.Context(), instance, old)...), instance
	}
	if got := fmt.Sprint(errs); (want == "") != (len(errs) == 0) || !strings.Contains(got, want) {
		t.Errorf("%v: got %s, want %q", specs, got, want)
	}
}

func TestAnInstanceSelectsOneCompositionAndKeepsIt(t *testing.T) {
	const none, changed = "no Composition is selected", "can't be changed"
	named := func(name string) string { return "{crossplane: {compositionRef: {name: " + name + "}}}" }
	labelled := func(labels string) string {
		return "{crossplane: {compositionSelector: {matchLabels: {" + labels + "}}}}"
	}

	plain, _ := withThreeCompositions(t, "", "{}")
	checkWrites(t, plain, "spec: Required", "null")
	checkWrites(t, plain, none, "{}")
	checkWrites(t, plain, none, labelled("cloud: x, tier: gold"))
	checkWrites(t, plain, "Unsupported value", named("d"))
	checkWrites(t, plain, "", named("b"), labelled("tier: paid"), "{composition: b}")
	checkWrites(t, plain, "", labelled("cloud: x"), labelled(""), named("a"))
	checkWrites(t, plain, "", "{crossplane: {compositionRef: {name: c}, compositionSelector: {matchLabels: {cloud: z}}}}", named("c"))
	checkWrites(t, plain, changed, labelled("tier: paid"), labelled("tier: free"))

	defaulted, _ := withThreeCompositions(t, "defaultCompositionRef: {name: b}", "{}")
	checkWrites(t, defaulted, "", "null", labelled("cloud: x"), named("b"))
	checkWrites(t, defaulted, none, labelled("cloud: z"))
	checkWrites(t, defaulted, changed, named("a"), "null")

	enforced, _ := withThreeCompositions(t, "enforcedCompositionRef: {name: b}", "{}")
	checkWrites(t, enforced, "", named("d"), labelled("cloud: z"))
}

func TestRulesOnTheWholeSpecAreKept(t *testing.T) {
	blueprint, notes := withThreeCompositions(t, "defaultCompositionRef: {name: b}", `{x-kubernetes-validations: [
    {rule: "!has(self.spec.a) || self.spec.a != 'self.spec'", message: of the root, fieldPath: .spec.a}, {rule: "self.metadata.name != self.spec.a"}],
  properties: {spec: {oneOf: [{required: [a]}, {required: [b]}], x-kubernetes-validations: [{rule: "!has(self.b) ||\n self.b > 1", message: of the spec}],
    properties: {a: {type: string}, b: {type: integer}, zone: {type: string, x-kubernetes-validations: [{rule: self == oldSelf, message: it stays}]}}}}}`)
	if len(notes) != 1 || !strings.HasSuffix(notes[0].Field, "x-kubernetes-validations[1]") {
		t.Errorf("want a note on the rule that reads the name, got %v", notes)
	}
	checkWrites(t, blueprint, "of the root", "{a: self.spec}")
	checkWrites(t, blueprint, "of the spec", "{b: 1}")
	checkWrites(t, blueprint, "exactly one of a, b", "{a: x, b: 2}")
	checkWrites(t, blueprint, "", "{a: self}", "{b: 2, zone: east}")
	checkWrites(t, blueprint, "it stays", "{b: 2, zone: east}", "{b: 2, zone: west}")

	strict := kro.SpecSchema(blueprint, kro.Limits{})
	blueprint.Spec.Schema.Validations = nil
	loose, at := kro.SpecSchema(blueprint, kro.Limits{}), field.NewPath("spec")
	if added, removed := compat.Breaking(loose, strict, at), compat.Breaking(strict, loose, at); len(added) == 0 || len(removed) > 0 {
		t.Errorf("adding the rules breaks %v, and removing them %v", added, removed)
	}
}

func TestAClaimsKindGetsACapital(t *testing.T) {
	blueprint, notes := withThreeCompositions(t, "scope: LegacyCluster, claimNames: {kind: webApp, plural: webapps}", "{}")
	if blueprint.Spec.Schema.Kind != "WebApp" || len(notes) != 1 || notes[0].Field != "spec.claimNames.kind" {
		t.Errorf("got %s with the notes %v", blueprint.Spec.Schema.Kind, notes)
	}
}
