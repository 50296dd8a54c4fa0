package composite

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/util/yaml"
)

func fromYAML(t *testing.T, text string) *unstructured.Unstructured {
	t.Helper()
	object := &unstructured.Unstructured{}
	if err := yaml.Unmarshal([]byte("{"+text+"}"), &object.Object); err != nil {
		t.Fatal(err)
	}
	return object
}

func TestOnlyAValueThatASiblingCouldGiveIsAwaited(t *testing.T) {
	const patches = `apiVersion: pt.fn.crossplane.io/v1beta1, patchSets: [{name: ids, patches: [{fromFieldPath: status.id, toFieldPath: "spec[id]"}]}], resources: `
	const template = `apiVersion: gotemplating.fn.crossplane.io/v1beta1, inline: {template: `
	spec, id, below := field.NewPath("spec"), field.NewPath("spec", "id"), field.NewPath("resources[a]", "spec", "x")
	missing := field.ErrorList{field.Required(id, ""), field.Invalid(nil, nil, "some validation rules were not checked")}
	invalid := func(at *field.Path, value, detail string) field.ErrorList {
		return field.ErrorList{field.Invalid(at, value, detail)}
	}
	bad := invalid(id, "string", "bad")
	for name, test := range map[string]struct {
		child, spec, input string
		errs               field.ErrorList
		want               bool
	}{
		"missing":                   {errs: missing, want: true},
		"missing, beside a mistake": {child: "size: 500", errs: append(invalid(spec.Child("size"), "", "large"), missing...)},
		"empty":                     {child: `id: ""`, spec: `note: ""`, errs: bad, want: true},
		"the consumer's empty text": {child: `id: ""`, spec: `id: ""`, errs: bad},
		"no value":                  {child: "id: shop-<no value>", errs: bad, want: true},
		"the consumer's no value":   {child: "id: <no value>", spec: "a: <no value>", errs: bad},
		"a placeholder":             {child: "id: patch-me", spec: "zone: a", errs: bad, want: true},
		"made of a text":            {child: "id: x-EU_1", spec: "zones: [eu_1]", errs: bad},
		"made of a number":          {child: "id: 5Gi", spec: "size: 5", errs: bad},
		"made of the name":          {child: "id: shop-db", errs: bad},
		"a long text":               {child: "id: " + strings.Repeat("x", maxPlaceholder+1), errs: bad},
		"too much missing":          {errs: slices.Repeat(missing, maxLacking+1)},
		"zero":                      {child: "id: 0", errs: bad, want: true},
		"the consumer's zero":       {child: "id: 0", spec: "size: 0", errs: bad},
		"an empty list":             {child: "id: []", errs: bad, want: true},
		"an unknown field":          {child: "id: x", errs: field.ErrorList{field.Forbidden(id, "unknown")}},
		"a required parameter":      {errs: invalid(spec, "object", "spec.id is a required parameter"), want: true},
		"another rule":              {errs: invalid(spec, "object", "min must not exceed max")},
		"no field, but no value":    {child: "port: <no value>", want: true},
		"no field":                  {child: "port: x"},
		"missing in a nested child": {errs: field.ErrorList{field.Required(below, "")}, want: true},
		"a placeholder passed down": {child: "id: patch-me", errs: invalid(below, "patch-me", "bad"), want: true},
		"a mistake passed down":     {child: "id: Mars", spec: "region: Mars", errs: invalid(below, "Mars", "bad")},
		"patched from the status":   {input: patches + "[{name: a, patches: [{type: PatchSet, patchSetName: ids}]}]", errs: missing, want: true},
		"patched in another object": {input: patches + "[{name: b, patches: [{type: PatchSet, patchSetName: ids}]}]", errs: missing},
		"patched from the spec":     {input: patches + "[{name: a, patches: [{fromFieldPath: spec.id}]}]", errs: missing},
		"a template of the spec":    {input: template + ".observed.composite.resource.spec.id}", errs: missing},
		"a template of siblings":    {input: template + ".observed.resources.b}", errs: missing, want: true},
	} {
		input, err := fromYAML(t, cmp.Or(test.input, "apiVersion: example.org/v1")).MarshalJSON()
		if err != nil {
			t.Fatal(err)
		}
		rejected := Rejected{
			Object: fromYAML(t, "spec: {"+test.child+"}"), Instance: fromYAML(t, "metadata: {name: shop}, spec: {"+test.spec+"}"),
			Causes: apierrors.NewInvalid(schema.GroupKind{}, "", test.errs).ErrStatus.Details.Causes, Key: "a", Inputs: [][]byte{input},
		}
		if got := rejected.MayBecomeValid(); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
