package crossplane_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/internal/migrate/crossplane"
)

func TestTheWarningsAboutANestedComposite(t *testing.T) {
	inner := withVersions(t, `{name: v1, schema: {openAPIV3Schema: {properties: {spec: {type: object, properties: {size: {type: integer}}}}}}}`)
	outer := readApp(t, "", `resources: [{name: a, base: {apiVersion: example.org/v1, kind: App},
  patches: [{fromFieldPath: spec.size}, {fromFieldPath: spec.crossplane.compositionRef}, {fromFieldPath: spec.sise}]}]`)
	known, err := builtin.New()
	if err != nil {
		t.Fatal(err)
	}
	_, notes, err := outer.Blueprint(crossplane.Options{
		Kinds: known, APIs: []*crossplane.API{outer, inner}, Composites: sets.New(schema.GroupKind{Group: "example.org", Kind: "App"}),
	})
	if err != nil || len(notes) != 2 || !strings.Contains(notes[0].Message, `"krop bind WORKSPACE:apps.example.org"`) ||
		!strings.Contains(notes[1].Message, `App (spec.sise)`) {
		t.Error(notes, err)
	}
}

func TestAPatchToAnUnknownFieldGivesAWarning(t *testing.T) {
	const toStatus = "type: ToCompositeFieldPath, toFieldPath: "
	for patch, want := range map[string]string{
		`toFieldPath: spec.tipe`:                 `Service has no field "spec.tipe"`,
		`toFieldPath: "spec.ports[0].prot.x"`:    `Service has no field "spec.ports.0.prot"`,
		`type: FromEnvironmentFieldPath`:         `Service has no field "spec.source"`,
		`type: PatchSet, patchSetName: set`:      `Service has no field "spek"`,
		toStatus + `status.ib`:                   `App has no field "status.ib"`,
		`toFieldPath: "spec.ports[*].port"`:      "",
		`toFieldPath: "spec.selector[a.io/b]"`:   "",
		`toFieldPath: "metadata.labels[a.io/b]"`: "",
		`type: ToEnvironmentFieldPath`:           "",
		toStatus + `"status['a.b']"`:             "",
		toStatus + `status.free.any.thing`:       "",
		toStatus + `"status.conditions[0].type"`: "",
	} {
		_, notes := convert(t, `{status: {type: object, properties: {a.b: {type: string},
  free: {type: object, x-kubernetes-preserve-unknown-fields: true, properties: {id: {type: string}}}}}}`,
			`{apiVersion: pt.fn.crossplane.io/v1beta1, kind: Resources, patchSets: [{name: set, patches: [{fromFieldPath: spek.type}]}],
  resources: [{name: a, base: {apiVersion: v1, kind: Service}, patches: [{fromFieldPath: spec.source, `+patch+`}]}]}`)
		if len(notes) != min(len(want), 1) ||
			want != "" && (!strings.HasPrefix(notes[0].Message, want) || notes[0].Fatal || notes[0].Field != "spec.pipeline[0].input.resources[0].patches[0]") {
			t.Errorf("%s: got %v, want %q", patch, notes, want)
		}
	}
}
