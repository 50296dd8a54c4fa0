package rollback_test

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/presentation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/compat"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

func parse[T any](t *testing.T, format string, args ...any) (value T) {
	t.Helper()
	if err := yaml.Unmarshal(fmt.Appendf(nil, format, args...), &value); err != nil {
		t.Fatal(err)
	}
	return value
}

func schemaOf(t *testing.T, text string) *v1alpha1.Schema {
	t.Helper()
	if !strings.HasPrefix(text, "apiVersion") {
		text = "apiVersion: v1, " + text
	}
	return parse[*v1alpha1.Schema](t, "{kind: Topic, %s}", text)
}

// things is a kind with any spec.
type things struct{}

func (things) Resolve(_ v1alpha1.Target, gvk schema.GroupVersionKind) (kro.Kind, error) {
	of := &spec.Schema{}
	err := yaml.Unmarshal([]byte(`{type: object, properties: {apiVersion: {type: string}, kind: {type: string},
  metadata: {type: object, properties: {name: {type: string}}}, spec: {type: object, x-kubernetes-preserve-unknown-fields: true}}}`), of)
	return kro.Kind{GVR: gvk.GroupVersion().WithResource("things"), Namespaced: true, Schema: of}, err
}

// passingOn is a blueprint that gives the whole spec to a child and to a function.
func passingOn(t *testing.T, of *v1alpha1.Schema) *v1alpha1.ResourceGraphDefinition {
	t.Helper()
	blueprint := parse[*v1alpha1.ResourceGraphDefinition](t, `{metadata: {name: topics}, spec: {pipeline: {steps: [{name: a, function: a}]}, resources: [
  {id: thing, template: {apiVersion: example.org/v1, kind: Thing, metadata: {name: a}, spec: {all: "${schema.spec}"}}},
  {id: made, holdsData: true, produced: {apiVersion: example.org/v1, kind: Thing}}]}}`)
	blueprint.Spec.Schema = of
	return blueprint
}

func compile(t *testing.T, blueprint *v1alpha1.ResourceGraphDefinition) engine.Edition {
	t.Helper()
	program, errs := kro.Compile(blueprint, v1alpha1.ExportKey{Cluster: "provider", Name: "topics.kro.run"}, things{}, nil)
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return engine.Edition{Program: program, Resources: engine.Defaulted(blueprint.Spec).Resources}
}

// breaks are the changes of the spec in any version that need a consent.
func breaks(before, after engine.Edition) (errs field.ErrorList) {
	if len(after.CRD.Spec.Versions) < len(before.CRD.Spec.Versions) {
		return field.ErrorList{field.Required(field.NewPath("versions"), "")}
	}
	for i, version := range before.CRD.Spec.Versions {
		was, is := version.Schema.OpenAPIV3Schema.Properties["spec"], after.CRD.Spec.Versions[i].Schema.OpenAPIV3Schema.Properties["spec"]
		errs = append(errs, compat.Breaking(&was, &is, field.NewPath(version.Name))...)
	}
	return errs
}

const renamed = `previousVersions: [{apiVersion: v1, spec: {a: string}, conversion: {toCurrent: {b: "${schema.spec.a}"}, fromCurrent: {a: "${schema.spec.b}"}}}]`

func TestAddedFieldsStayInTheAPIAndAreHiddenFromResources(t *testing.T) {
	for name, c := range map[string]struct {
		// history begins with the newest schema. It is rolled back to each of the others.
		history      []string
		stored, seen string
	}{
		"field":       {[]string{`spec: {a: string, b: string | default=x}`, `spec: {a: string}`}, `a: p, b: q`, `a: p`},
		"first field": {[]string{`spec: {b: string | required=true}`, ``}, `b: q`, ``},
		"nested":      {[]string{`spec: {o: {a: string, b: {c: string}}}`, `spec: {o: {a: string}}`}, `o: {a: p, b: {c: q}}`, `o: {a: p}`},
		"list and map of a renamed type": {[]string{
			`spec: {l: "[]U", m: "map[string][]U"}, types: {U: {a: string, b: V}, V: {c: string}}`, `spec: {l: "[]T", m: "map[string][]T"}, types: {T: {a: string}}`,
		}, `l: [{a: p, b: {c: q}}], m: {k: [{a: p, b: {c: q}}]}`, `l: [{a: p}], m: {k: [{a: p}]}`},
		"inline object that became a type": {[]string{`spec: {o: T}, types: {T: {a: string, b: string}}`, `spec: {o: {a: string}}`}, `o: {a: p, b: q}`, `o: {a: p}`},
		"object with any fields":           {[]string{`spec: {o: object, b: string}`, `spec: {o: object}`}, `o: {free: p}, b: q`, `o: {free: p}`},
		"removed field":                    {[]string{`spec: {b: string}`, `spec: {a: string | default=x}`}, `b: q`, `a: x`},
		"two rollbacks": {[]string{
			`spec: {a: string, c: T}, types: {T: {c: string}}`, `spec: {a: string, b: T}, types: {T: {b: string}}`, `spec: {a: string}`,
		}, `a: p, b: {b: q}, c: {c: r}`, `a: p`},
		"later version": {[]string{
			`apiVersion: v2, spec: {b: string, c: string}, status: {s: "${schema.spec.c}"}, selectableFields: [{jsonPath: .status.s}],
  additionalPrinterColumns: [{name: S, type: string, jsonPath: .status.s}], ` + renamed, `spec: {a: string}, status: {a: "${schema.spec.a}"}`,
		}, `b: p, c: q`, `a: p`},
		"field, and then a version": {[]string{
			`apiVersion: v2, spec: {b: string, c: string}, ` + renamed, `apiVersion: v2, spec: {b: string}, ` + renamed, `spec: {a: string}`,
		}, `b: p, c: q`, `a: p`},
		"earlier version": {[]string{`apiVersion: v2, spec: {b: string, c: string}, ` + renamed, `apiVersion: v2, spec: {c: string}`}, `b: p, c: q`, `c: q`},
		"field of an earlier version": {[]string{
			`apiVersion: v2, spec: {b: string}, ` + renamed, `apiVersion: v2, previousVersions: [{apiVersion: v1}]`,
		}, `b: p`, ``},
	} {
		t.Run(name, func(t *testing.T) {
			now := compile(t, passingOn(t, schemaOf(t, c.history[0])))
			for _, text := range c.history[1:] {
				next := rollback.Schema(now.Schema, schemaOf(t, text), nil)
				if again := rollback.Schema(next, schemaOf(t, text), nil); engine.HashOf(again) != engine.HashOf(next) {
					t.Errorf("the same rollback changes %+v to %+v", next, again)
				}
				after := compile(t, passingOn(t, next))
				if errs := breaks(now, after); len(errs) > 0 {
					t.Fatal(errs)
				}
				if engine.Risks(now, after)["made"] == engine.RiskNone {
					t.Error("the function gets another spec, but its data is not checked")
				}
				now = after
			}
			checkSeen(t, now.Program, c.stored, c.seen)
			checkAgentsCanConvert(t, now.Program)
		})
	}
}

func checkSeen(t *testing.T, program *engine.Program, stored, seen string) {
	t.Helper()
	instance := parse[*unstructured.Unstructured](t, "{apiVersion: kro.run/%s, kind: Topic, metadata: {name: a, namespace: b, uid: c}, spec: {%s}}", program.APIVersion(), stored)
	before, want := instance.DeepCopy(), parse[map[string]any](t, "{%s}", seen)
	evaluation, err := program.Graph.Start(instance)
	if err != nil {
		t.Fatal(err)
	}
	children, err := evaluation.Desired("thing")
	if err != nil {
		t.Fatal(err)
	}
	if got, _, _ := unstructured.NestedMap(children[0].Object, "spec", "all"); !reflect.DeepEqual(got, want) {
		t.Errorf("the child gets %v, want %v", got, want)
	}
	want["crossplane"] = map[string]any{}
	if got := program.Plan(instance, "consumer", nil, nil).Call.Instance.Object["spec"]; !reflect.DeepEqual(got, want) {
		t.Errorf("the function gets %v, want %v", got, want)
	}
	if !reflect.DeepEqual(instance, before) {
		t.Errorf("the instance has become %v", instance)
	}
}

func checkAgentsCanConvert(t *testing.T, program *engine.Program) {
	t.Helper()
	published, err := presentation.Embed(program.CRD, program.Schema)
	if err != nil {
		t.Fatal(err)
	}
	versions, err := presentation.VersionsIn(published.Spec.Versions[0].Schema.OpenAPIV3Schema)
	if err != nil {
		t.Fatal(err)
	}
	if versions != nil {
		compile(t, &v1alpha1.ResourceGraphDefinition{Spec: v1alpha1.ResourceGraphDefinitionSpec{Schema: versions.Source}})
	}
}

func TestWithoutAddedFieldsTheSchemaIsTheEarlierOne(t *testing.T) {
	target := schemaOf(t, `spec: {a: integer | default=1 maximum=3, b: string}, status: {s: "${schema.spec.a}"}`)
	for name, current := range map[string]*v1alpha1.Schema{
		"other markers":                schemaOf(t, `spec: {a: integer | default=2 maximum=5}, status: {s: "${thing.kind}", conditions: ["${x}"]}`),
		"another type":                 schemaOf(t, `spec: {a: {b: string}}`),
		"a rollback that is undone":    rollback.Schema(target, schemaOf(t, ``), nil),
		"a version that none leads to": schemaOf(t, `apiVersion: v2, spec: {c: string}`),
	} {
		if got := rollback.Schema(current, target, nil); engine.HashOf(got) != engine.HashOf(target) {
			t.Errorf("%s: got %+v, keeping %+v", name, got, got.Kept)
		}
	}
}

func TestWhatIsKeptIsCheckedLikeASchema(t *testing.T) {
	for text, at := range map[string]string{
		`kept: {fields: [{spec: {b: strin}}]}`:                                                      "spec.schema.kept.fields[0].spec.b",
		`kept: {fields: [{}, {}, {}, {}, {}, {}, {}, {}, {}]}`:                                      "spec.schema.kept.fields",
		`kept: {readAs: {apiVersion: v1beta1}}`:                                                     "spec.schema.kept.readAs.apiVersion",
		`spec: {a: string}, kept: {fields: [{spec: {b: string}}]}, status: {s: "${schema.spec.b}"}`: "spec.schema.status.s",
	} {
		if _, errs := kro.Compile(passingOn(t, schemaOf(t, text)), v1alpha1.ExportKey{}, things{}, nil); len(errs) != 1 || errs[0].Field != at {
			t.Errorf("%s: %v, want an error at %s", text, errs, at)
		}
	}
}

func TestARollbackServesItsVersionsAgain(t *testing.T) {
	current := parse[*v1alpha1.Schema](t, `{apiVersion: v3, kind: Topic, spec: {a: string}, previousVersions: [
  {apiVersion: v2, served: false, spec: {a: string}}, {apiVersion: v1, served: false, spec: {a: string}}]}`)
	target := parse[*v1alpha1.Schema](t, "{apiVersion: v2, kind: Topic, spec: {a: string}, previousVersions: [{apiVersion: v1, served: false, spec: {a: string}}]}")
	next := rollback.Schema(current, target, nil)
	if next.APIVersion != "v3" || next.PreviousVersions[0].Served != nil || next.PreviousVersions[1].Served == nil {
		t.Errorf("got %+v", next)
	}
}
