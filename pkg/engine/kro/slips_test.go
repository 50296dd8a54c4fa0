package kro

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine"
)

const slipsBlueprint = `
metadata: {name: apps}
spec:
  schema:
    kind: App
    apiVersion: v1
    group: example.org
    types:
      variable: {name: string, value: string}
      withMap: {name: string, env: "map[string]string"}
    spec: {image: string, debug: boolean, env: "map[string]string", list: "[]variable", containers: "[]withMap", values: object}
  resources:
  - id: db
    template: {apiVersion: v1, kind: Service, metadata: {name: db}}
  - id: web
    template:
      metadata: {name: web}
      %s
`

func compileWeb(t *testing.T, template string) (*engine.Program, field.ErrorList) {
	t.Helper()
	text := fmt.Sprintf(slipsBlueprint, strings.ReplaceAll(template, "\n", "\n      "))
	return Compile(blueprintFromYAML(t, []byte(text)), testExport, kindsForTest(t), Limits{})
}

func withContainers(containers string) string {
	return "apiVersion: apps/v1\nkind: Deployment\nspec:\n  template:\n    spec:\n      containers: " + containers
}

func inContainer(fields string) string {
	return withContainers("\n      - name: web\n        " + strings.ReplaceAll(fields, "\n", "\n        "))
}

// wantWarning expects one warning with this text, or none if that is empty.
func wantWarning(t *testing.T, template, want string) {
	t.Helper()
	program, errs := compileWeb(t, template)
	if len(errs) > 0 {
		t.Errorf("%s\nis rejected: %v", template, errs)
		return
	}
	var got []string
	for _, warning := range program.Warnings {
		got = append(got, warning.Field+": "+warning.Message)
	}
	if len(got) != min(len(want), 1) || !strings.Contains(strings.Join(got, ""), want) {
		t.Errorf("%s\ngot %q, want %q", template, got, want)
	}
}

func TestAValueOfTheWrongShapeIsAWarning(t *testing.T) {
	for template, want := range map[string]string{
		inContainer(`env: ${schema.spec.env}`):                                 `containers[0].env: resource "web": expected a list, found map(string, string): build a list`,
		inContainer(`env: ${schema.spec.?env}`):                                "expected a list, found map",
		inContainer(`env: ${dyn(schema.spec.env)}`):                            "expected a list, found map",
		inContainer(`env: '${schema.spec.debug ? schema.spec.env : omit()}'`):  "expected a list, found map",
		inContainer(`env: ${schema.spec.?list.orValue(dyn({}))}`):              "expected a list, found map",
		inContainer(`env: ${[schema.spec.image]}`):                             "expected an object in [*], found string",
		inContainer(`env: ["${schema.spec.list}"]`):                            `env[0]: resource "web": expected an object, found list`,
		inContainer(`env: '${[{"name": "PORT", "value": 80}]}'`):               "expected a string in [*].value, found int",
		inContainer(`env: '${[1].map(n, {"name": "N", "value": n})}'`):         "expected a string in [*].value, found int",
		inContainer(`env: '${dyn(schema.spec.list) + [dyn("A=b")]}'`):          "expected an object in [*], found string",
		withContainers(`${schema.spec.containers}`):                            "expected a list in [*].env, found map",
		withContainers(`'${[{"name": "web", "env": schema.spec.env}]}'`):       "expected a list in [*].env, found map",
		withContainers(`'${cel.bind(n, "web", [{"name": n, "args": true}])}'`): "expected a list in [*].args, found bool",

		inContainer(`env: ${schema.spec.list}`):                                                                    "",
		inContainer(`env: ${schema.spec.?list.orValue([])}`):                                                       "",
		inContainer(`env: ${schema.spec.values.env}`):                                                              "",
		inContainer(`env: '${schema.spec.debug ? dyn(schema.spec.list) : null}'`):                                  "",
		inContainer(`env: '${schema.spec.env.map(key, {"name": key, "value": schema.spec.env[key]})}'`):            "",
		inContainer(`envFrom: '${[{"any": [1]}]}'`):                                                                "",
		"apiVersion: v1\nkind: Service\nspec: {ports: '${[{\"name\": \"a\", \"port\": 80, \"targetPort\": 80}]}'}": "",
	} {
		wantWarning(t, template, want)
	}
}

func TestAnUnfinishedExpressionIsAWarning(t *testing.T) {
	const helm = "does not evaluate Helm's templates"
	for value, want := range map[string]string{
		"schema.spec.image":              "write ${schema.spec.image}",
		"$(schema.spec.image)":           "write ${schema.spec.image}",
		"{{ schema.metadata.name }}-web": "write ${schema.metadata.name}",
		"db.spec.clusterIP":              "write ${db.spec.clusterIP}",
		"{{ .Values.image }}":            helm,
		"{{.Release.Name}}-web":          helm,
		"{{- toYaml $.Values.image }}":   helm,

		"${schema.spec.image}":                    "",
		`${"${schema.spec.image}"}`:               "",
		`${"{{ .Values.image }}"}`:                "",
		"${HOME":                                  "",
		"$(HOME)":                                 "",
		"db.status.example.org":                   "",
		"db.spec":                                 "",
		"https://example.org/schema.spec.image":   "",
		"Set schema.spec.image to change this":    "",
		"{{ $labels.instance }} has {{ .Value }}": "",
		"{{ .password | toString }}":              "",
	} {
		wantWarning(t, inContainer("image: '"+value+"'"), want)
	}
}

func TestScriptsAndFilesMayLookLikeExpressions(t *testing.T) {
	for _, value := range []string{"schema.spec.image", "{{ .Values.image }}"} {
		wantWarning(t, inContainer("args: ['"+value+"']"), "")
		wantWarning(t, inContainer("env:\n- name: FILE\n  value: |\n    "+value), "")
		wantWarning(t, "apiVersion: v1\nkind: ConfigMap\ndata: {file: '"+value+"'}", "")
		wantWarning(t, "apiVersion: v1\nkind: Secret\nstringData: {file: '"+value+"'}", "")
	}
}

func TestOtherProgramsMayEvaluateHelmsTemplates(t *testing.T) {
	for path, want := range map[string]bool{
		"spec.dnsNames": false, "spec.source.helm.parameters.value": true, "spec.values.image": true, "spec.target.template.type": true,
		"spec.groups.rules.labels.severity": true, "metadata.annotations.summary": true,
	} {
		text := templateText{resource: &resource{object: map[string]any{"apiVersion": "example.org/v1", "kind": "Thing"}}}
		text.at, _ = fieldpath.Parse(path)
		if got := text.mayBeTemplated(); got != want {
			t.Errorf("%s: got %v", path, got)
		}
	}
	wantWarning(t, inContainer("envFrom: [{open: '{{ .Values.image }}'}]"), "")
}

func TestSlipWarningsAreLimited(t *testing.T) {
	program, errs := compileWeb(t, inContainer("env:"+strings.Repeat("\n- value: schema.spec.image", maxSlipWarnings+1)))
	if len(errs) > 0 || len(program.Warnings) != maxSlipWarnings {
		t.Errorf("got %v and %d warnings", errs, len(program.Warnings))
	}
}

func TestErrorsOfTheFirstWeekNameTheRepair(t *testing.T) {
	const conditional, secret = "\n- ${schema.spec.debug ? a : omit()}", "apiVersion: v1\nkind: Secret\ndata: "
	for template, want := range map[string]string{
		inContainer("args: ${schema.spec.list"):                                    "a ${ is not closed",
		inContainer("args:" + conditional):                                         "put the whole expression in quotes",
		inContainer("env:" + conditional):                                          "put the whole expression in quotes",
		secret + "{a: '${schema.spec.image}'}":                                     "goes into stringData, or convert it with bytes(...)",
		secret + "${schema.spec.env}":                                              "goes into stringData",
		"apiVersion: v1\nkind: ConfigMap\nbinaryData: {a: '${schema.spec.image}'}": "base64.decode(...)",
	} {
		if _, errs := compileWeb(t, template); len(errs) != 1 || !strings.Contains(errs[0].Detail, want) {
			t.Errorf("%s\ngot %v, want %q", template, errs, want)
		}
	}
	wantWarning(t, inContainer("envFrom:"+conditional), "put the whole expression in quotes")
	wantWarning(t, secret+"{a: '${bytes(schema.spec.image)}'}", "")
}
