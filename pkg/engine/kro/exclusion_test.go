package kro

import (
	"regexp"
	"strings"
	"testing"
)

func TestAGuardedReadOfAnOptionalResourceGetsAWarning(t *testing.T) {
	const blueprint = `
metadata: {name: optional}
spec:
  schema: {kind: Optional, apiVersion: v1, group: example.org, spec: {large: boolean}}
  resources:
  - {id: always, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: always}}}
  - {id: dedicated, includeWhen: ["${schema.spec.large}"], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: dedicated}}}
  - {id: behind, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${dedicated.metadata.name}-2"}}}
  - {id: client, includeWhen: [WHEN], template: {apiVersion: v1, kind: ConfigMap, metadata: {name: client}, data: {uses: "${READ}"}}}
`
	for _, c := range []struct {
		read, when string
		want       int
	}{
		{"schema.spec.large ? dedicated.metadata.name : ''", "", 1},
		{"schema.spec.large ? behind.metadata.name : ''", "", 1},
		{"dedicated.?data.?x.orValue('')", "", 1},
		{"has(dedicated.data) ? 'a' : 'b'", "", 1},
		{"dedicated.?data.?x.orValue('')", `"${schema.spec.large}"`, 0},
		{"dedicated.?data.?x.orValue(behind.metadata.name)", "", 0},
		{"dedicated.data.?x.orValue('')", "", 0},
		{"schema.spec.large ? always.metadata.name : ''", "", 0},
	} {
		text := strings.NewReplacer("READ", c.read, "WHEN", c.when).Replace(blueprint)
		program, errs := Compile(blueprintFromYAML(t, []byte(text)), testExport, kindsForTest(t), Limits{})
		if len(errs) > 0 || len(program.Warnings) != c.want {
			t.Errorf("%+v: errors %v, warnings %v", c, errs, program.Warnings)
		}
		for _, warning := range program.Warnings {
			repair := regexp.MustCompile(`optional: \[\w+\]`).FindString(warning.Message)
			repaired := compiled(t, blueprintFromYAML(t, []byte(strings.Replace(text, "id: client", "id: client, "+repair, 1))))
			if len(repaired.Warnings) > 0 {
				t.Errorf("%+v with %q: %v", c, repair, repaired.Warnings)
			}
		}
	}
}

func TestTheCopyOfAnObjectThatMayBeUnnamedGetsNoWarning(t *testing.T) {
	program := compiled(t, blueprintFromYAML(t, []byte(`
metadata: {name: copying}
spec:
  schema: {kind: Copying, apiVersion: v1, group: example.org, spec: {name: string}}
  resources:
  - {id: own, includeWhen: ["${has(schema.spec.name)}"], externalRef: {apiVersion: v1, kind: ConfigMap, metadata: {name: "${schema.spec.name}"}}}
  - {id: copy, template: {apiVersion: v1, kind: ConfigMap, metadata: {name: copy}, data: "${own.?data}"}}
`)))
	if len(program.Warnings) > 0 {
		t.Error(program.Warnings)
	}
}
