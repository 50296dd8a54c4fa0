package kro

import (
	"reflect"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/pkg/engine"
)

func TestGuardsSeeThroughVariables(t *testing.T) {
	const resources = `
  - {id: extra, includeWhen: ["${has(schema.spec.text)}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: ns, name: extra}}}
  - {id: login, externalRef: {apiVersion: v1, kind: Secret, metadata: {name: "NAME"}}}
  - {id: copy, template: {apiVersion: v1, kind: Secret, metadata: {namespace: ns, name: copy}, stringData: {a: "KEY", b: "SEEDED", c: "GUARDED"}}}
`
	values := strings.NewReplacer("NAME", "${schema.metadata.labels.team}-tls", "KEY", "${string(login.data.key)}",
		"SEEDED", "${random.seededString(8, 'a')}", "GUARDED", "${extra.?data.a}")
	reads := strings.NewReplacer("NAME", "${variables.all.name}", "KEY", "${variables.all.key}", "SEEDED", "${variables.seeded}", "GUARDED", "${variables.guarded}")
	want := programOfResources(t, values.Replace(resources))
	got := programOfResources(t, reads.Replace(resources)+values.Replace(`  variables: {all: {key: "KEY", name: "NAME"}, seeded: "SEEDED", guarded: "GUARDED"}`))
	if len(got.Warnings) != 3 || !reflect.DeepEqual(got.Warnings, want.Warnings) {
		t.Errorf("warnings: got %v, want three like %v", got.Warnings, want.Warnings)
	}
	if !got.Nodes[1].Guarded || !reflect.DeepEqual(got.Nodes, want.Nodes) || !reflect.DeepEqual(got.MetadataReads, want.MetadataReads) {
		t.Errorf("got %+v, want %+v", got.Nodes, want.Nodes)
	}
}

func editionOfStores(t *testing.T, replace ...string) engine.Edition {
	t.Helper()
	blueprint := editedStores(t, replace...)
	program := compiled(t, blueprint)
	if program.SpecHash != engine.SpecHash(blueprint.Spec) {
		t.Error("the hash is not that of the written spec")
	}
	return engine.Edition{Program: program, Resources: blueprint.Spec.Resources}
}

func TestAChangedVariableCanPutDataAtRisk(t *testing.T) {
	with := func(name string) engine.Edition {
		return editionOfStores(t, "${schema.metadata.name}", "${variables.name}", "  resources:", "  variables: {name: '"+name+"'}\n  resources:")
	}
	same := with("${schema.metadata.name}")
	if got := engine.Risks(editionOfStores(t), same)["alone"]; got != engine.RiskNone {
		t.Errorf("moving the name into a variable: %v", got)
	}
	if got := engine.Risks(same, with("other"))["alone"]; got != engine.RiskReplaced {
		t.Errorf("changing the variable: %v", got)
	}
}

func TestAnErrorOfAVariableIsReportedOnce(t *testing.T) {
	const reader = `  - {id: one, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${variables.a.trim()}"}}}` + "\n  variables: "
	for declared, want := range map[string]string{
		`{a: "${variables.b}-x", b: "${schema.spec.typo}"}`: "spec.variables.b: ",
		`{a: x, unused: [{k: "${1 +}"}]}`:                   "spec.variables.unused[0].k: ",
		`{a: "${each.metadata.name}"}`:                      "spec.variables.a: ",
		`{a: "${b}", b: x}`:                                 "write variables.b",
		`{a: "${one.metadata.uid}"}`:                        "can't read itself",
		`{}`:                                                "spec.variables",
		`{a: ` + strings.Repeat("x", 9000) + `}`:            "with the values of its variables",
	} {
		if _, errs := compileResources(t, reader+declared); len(errs) != 1 || !strings.Contains(errs[0].Error(), want) {
			t.Errorf("%.60s: got %v, want %s", declared, errs, want)
		}
	}
}

func TestAllVersionsHaveTheDescription(t *testing.T) {
	versions := compiled(t, blueprintFromYAML(t, []byte(`
spec: {schema: {kind: Thing, apiVersion: v2, description: "A thing.\n", previousVersions: [{apiVersion: v1}]}}`))).CRD.Spec.Versions
	for i := range 2 {
		if got := versions[i].Schema.OpenAPIV3Schema.Description; got != "A thing." {
			t.Errorf("%s: %q", versions[i].Name, got)
		}
	}
}
