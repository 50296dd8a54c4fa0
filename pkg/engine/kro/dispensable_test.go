package kro

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
)

// optionalParts are left out unless the instance has a text.
const optionalParts = `
  - {id: extra, includeWhen: ["${has(schema.spec.text)}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: extra}, data: {k: v}}}
  - {id: slow, readyWhen: ["${false}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${extra.data.k}"}}}
  - {id: many, forEach: [{k: "${[extra.data.k]}"}], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${k}"}}}
  - {id: found, externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${extra.metadata.name}"}}}
  - {id: undecided, includeWhen: ["${has(found.data)}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: undecided}}}
`

func withReader(fields, name, value string) string {
	return optionalParts + fmt.Sprintf("  - {id: reader, %s, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: %q}, data: {a: %q}}}", fields, name, value)
}

// planOfParts plans with the children of extra and slow, if these are included.
func planOfParts(t *testing.T, program *engine.Program, spec string, readings ...reading) *engine.Plan {
	instance := instanceFromYAML(t, []byte(strings.Replace(webInstance, "{}", spec, 1)))
	observed, read := observedBy(program, instance, []seen{{Node: "extra"}, {Node: "slow"}}, readings)
	return program.Plan(instance, "consumer1", observed, read)
}

func readersValue(plan *engine.Plan) string {
	switch node := plan.Node("reader"); node.Outcome {
	case engine.Ignored:
		return "left out"
	case engine.Pending:
		return "waits"
	case engine.Failed:
		return "fails"
	default:
		value, _, _ := unstructured.NestedString(node.Children[0].Object.Object, "data", "a")
		return value
	}
}

func TestOnlyAnExcludedResourceIsNone(t *testing.T) {
	for _, c := range []struct{ fields, value, off, on string }{
		{"optional: [extra]", `${extra.?data.k.orValue("none")}`, "none", "v"},
		{"optional: [extra]", `${extra.?data.k}`, "", "v"},
		{"optional: [extra]", `${has(schema.spec.text) ? extra.data.k : "none"}`, "none", "v"},
		{"optional: [extra]", `${has(extra.metadata) ? extra.data.later : "none"}`, "none", "waits"},
		{"optional: [extra]", `${true ? extra.data.k + "!" : ""}`, "fails", "v!"},
		{"optional: [extra]", `${extra.?data.k.orValue(schema.spec.tier)}`, "fails", "v"},
		{"optional: [extra]", `${extra.?data.k.orValue("")}${slow.kind}`, "left out", "waits"},
		{`optional: [extra], includeWhen: ["${!has(extra.metadata)}"]`, "x", "x", "left out"},
		{`optional: [found], includeWhen: ["${!has(found.metadata)}"]`, "x", "x", "waits"},
		{"optional: [slow]", `${slow.?kind.orValue("none")}`, "none", "waits"},
		{"optional: [found]", `${found.?kind.orValue("none")}`, "none", "waits"},
		{"optional: [undecided]", `${undecided.?kind.orValue("none")}`, "none", "waits"},
		{"optional: [many]", `${string(size(many))}`, "0", "waits"},
		{"optional: [many]", `${many[0].kind}`, "fails", "waits"},
		{"after: [extra]", "x", "x", "x"},
		{"after: [extra]", "${extra.data.k}", "left out", "v"},
		{"after: [slow]", "x", "x", "waits"},
		{"after: [many]", "x", "x", "waits"},
		{"after: [undecided]", "x", "x", "waits"},
	} {
		program := programOfResources(t, withReader(c.fields, "reader", c.value))
		if got := readersValue(planOfParts(t, program, "{}")); got != c.off {
			t.Errorf("%+v: switched off, got %q", c, got)
		}
		for state, readings := range map[string][]reading{"unread": nil, "missing": {{Node: "found"}}, "unreadable": {{Node: "found", Failure: "forbidden"}}} {
			if got := readersValue(planOfParts(t, program, "{text: a}", readings...)); got != c.on {
				t.Errorf("%+v: with a reference that is %s, got %q", c, state, got)
			}
		}
	}
}

func TestInvalidUsesOfOptionalAndAfter(t *testing.T) {
	for fields, want := range map[string]string{
		"optional: [typo]":    "optional[0]",
		"optional: [slow]":    "no expression of this resource reads it",
		"optional: [extra]":   "extra.?FIELD",
		"after: [reader]":     "after[0]",
		"after: [slow, slow]": "after[1]: Duplicate",
		"after: [last]":       "reader -> last -> reader",
	} {
		const last = "\n  - {id: last, after: [reader], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: last}}}"
		if _, errs := compileResources(t, withReader(fields, "reader", "${extra.data.k}")+last); len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("%s: got %v, want %s", fields, errs, want)
		}
	}
}

func TestChildrenThatGoWithAnOptionalResourceWereNotAskedToGo(t *testing.T) {
	const read = `${extra.?data.k.orValue("none")}`
	for resources, want := range map[string]bool{
		withReader("optional: [extra]", "reader", read):                                      false,
		withReader(`optional: [extra], includeWhen: ["${false}"]`, "reader", read):           false,
		withReader("optional: [extra]", read, "x"):                                           true,
		withReader(`optional: [extra], includeWhen: ["${has(extra.data)}"]`, "reader", "x"):  true,
		withReader(`optional: [many], forEach: [{m: "${many}"}]`, "${m.metadata.name}", "x"): true,
	} {
		if got := planOfParts(t, programOfResources(t, resources), "{}").IsExcludedWithDependency("reader"); got != want {
			t.Errorf("%s: got %t", strings.TrimPrefix(resources, optionalParts), got)
		}
	}
}

func TestDataIsAtRiskWhenADependencyBecomesRequired(t *testing.T) {
	const read = `"${backup.?metadata.name}"`
	for name, dispensable := range map[string]engine.Edition{
		"optional": editionOfStores(t, "id: alone", "id: alone, optional: [backup]", "fixed", read),
		"after":    editionOfStores(t, "id: alone", "id: alone, after: [backup]"),
	} {
		if got := engine.Risks(editionOfStores(t), dispensable)["alone"]; got != engine.RiskNone {
			t.Errorf("adding %s: %v", name, got)
		}
		if got := engine.Risks(dispensable, editionOfStores(t, "fixed", read))["alone"]; got != engine.RiskExcluded {
			t.Errorf("a plain read instead of %s: %v", name, got)
		}
	}
}

func TestTheAlternativeNameOfASecretIsReserved(t *testing.T) {
	program := programOfResources(t, optionalParts+`
  - {id: first, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: first}}}
  - id: login
    optional: [extra]
    after: [first]
    externalRef: {apiVersion: v1, kind: Secret, metadata: {name: "${extra.?metadata.name.orValue(schema.metadata.name)}"}}`)
	if got := planOfParts(t, program, "{}").Node("login").GuardedSecrets; len(got) != 1 || got[0].Name != "web" || !strings.Contains(fmt.Sprint(program.Warnings), "consumers choose which Secret") {
		t.Errorf("reserved are %v, with the warnings %v", got, program.Warnings)
	}
}

func TestNoneDoesNotWidenASelectorToAllNamespaces(t *testing.T) {
	program := programOfResources(t, optionalParts+`
  - {id: all, optional: [extra], externalRef: {apiVersion: v1, kind: Secret, metadata: {namespace: "${extra.?metadata.name}", selector: {}}}}`)
	if got := planOfParts(t, program, "{}").Node("all"); got.Outcome != engine.Failed || got.Reference != nil {
		t.Errorf("got %+v", got)
	}
}

// A plan hides what is read of a Secret, except for its metadata and status.
func TestAKeyBehindAnOptionalSelectionIsNoFieldOfTheResource(t *testing.T) {
	nodes := programOfResources(t, withReader("optional: [extra]", "reader", "${extra.?data.status}")).Nodes
	if got := nodes[len(nodes)-1].Reads; !slices.Equal(got, []string{"extra"}) {
		t.Errorf("it reads %v", got)
	}
}
