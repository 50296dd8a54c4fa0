package kro

import (
	"encoding/json"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"
)

func TestAnExpressionThatWouldBeTextIsRejectedWithItsRepair(t *testing.T) {
	for text, repaired := range map[string]string{
		`${'"' + schema.spec.image}`:        `${"\"" + schema.spec.image}`,
		`a ${schema.spec.image + '{'} b`:    `a ${schema.spec.image + "{"} b`,
		`${schema.spec.image + r"\" + 'x'}`: `${schema.spec.image + "\\" + 'x'}`,
	} {
		secret := func(value string) string {
			return "apiVersion: v1\nkind: Secret\nstringData: {password: " + strconv.Quote(value) + "}"
		}
		if _, errs := compileWeb(t, secret(text)); len(errs) != 1 || !strings.Contains(errs[0].Detail, strings.Trim(repaired, "ab ")) {
			t.Errorf("%s: got %v", text, errs)
		}
		wantWarning(t, secret(repaired), "")
		spec := map[string]any{"resources": []any{map[string]any{"template": text}}}
		RewriteQuotes(spec)
		if got := objectsIn(spec["resources"])[0]["template"]; got != repaired {
			t.Errorf("%s is rewritten to %s", text, got)
		}
	}
}

func TestAnExpressionThatIsNotClosedIsRejectedInAnyField(t *testing.T) {
	for _, value := range []string{"${schema.spec.image", "${string(db.spec.clusterIP)", "${schema.metadata.name}:${schema.spec.tag"} {
		for _, template := range []string{inContainer("image: '%s'"), inContainer("args: ['%s']"), "apiVersion: v1\nkind: ConfigMap\ndata: {file: '%s'}"} {
			if _, errs := compileWeb(t, fmt.Sprintf(template, value)); len(errs) != 1 || !strings.Contains(errs[0].Detail, "is not closed") {
				t.Errorf("%s in %s: got %v", value, template, errs)
			}
		}
	}
}

func TestAStoredRevisionKeepsItsText(t *testing.T) {
	text := fmt.Sprintf(slipsBlueprint, "apiVersion: v1\n      kind: ConfigMap\n      data: {file: '${schema.spec.image'}")
	if _, errs := Revision.Compile(blueprintFromYAML(t, []byte(text)), testExport, kindsForTest(t), Limits{}); len(errs) > 0 {
		t.Error(errs)
	}
}

func TestAQuotedDefaultIsDecodedOnce(t *testing.T) {
	for written, want := range map[string]string{`"C:\\temp\\new"`: `C:\temp\new`, `"a\nb"`: "a\nb", `"say \"hi\""`: `say "hi"`, `"^\d+$"`: `^\d+$`, `plain`: "plain"} {
		object, err := toOpenAPI(map[string]any{"field": "string | default=" + written}, nil)
		if err != nil {
			t.Fatal(err)
		}
		var got string
		if err := json.Unmarshal(object.Properties["field"].Default.Raw, &got); err != nil || got != want {
			t.Errorf("%s: got %q and %v", written, got, err)
		}
	}
}

func TestAConditionalListOfObjectsIsAccepted(t *testing.T) {
	wantWarning(t, "apiVersion: apps/v1\nkind: Deployment\nspec: {template: {spec: {containers: "+
		`'${schema.spec.debug ? [{"env": schema.spec.list}] : []}'}}}`, "")
}

func TestTheSchemaOfALaterKroIsTranslated(t *testing.T) {
	parse := func(text string) (spec map[string]any) {
		if err := yaml.Unmarshal([]byte(text), &spec); err != nil {
			t.Fatal(err)
		}
		return spec
	}
	spec := parse(`
schema:
  validation: {spec: 'required=true validation="self.low < 3"'}
  spec: {stage: string | selectable=true default=test, low: integer}
  status: {conditions: "${web.status.conditions}"}
  previousVersions: [{apiVersion: v1alpha1, deprecationWarning: use v1}]`)
	want := parse(`
schema:
  validations: [{rule: "true", reason: FieldValueRequired}, {rule: self.low < 3}]
  selectableFields: [{jsonPath: .spec.stage}]
  spec: {stage: string | default=test, low: integer}
  status: {}
  previousVersions: [{apiVersion: v1alpha1}]`)
	if warnings := Translate(spec); len(warnings) != 2 || fmt.Sprint(spec) != fmt.Sprint(want) {
		t.Errorf("got %v with %v", spec, warnings)
	}
}
