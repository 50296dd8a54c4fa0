package plane

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// resolveLevels resolves a kind whose spec has so many levels of one schema, and then the last. NEXT refers to the next level.
func resolveLevels(t *testing.T, levels int, level, last string, limits budget.Limits) (*spec.Schema, error) {
	t.Helper()
	refer := func(to int) string { return fmt.Sprintf(`{"$ref":"%slevel%d"}`, schemaPrefix, to) }
	schemas := []string{
		`"kind":{"x-kubernetes-group-version-kind":[{"group":"g","version":"v1","kind":"K"}],"properties":{"spec":` + refer(0) + `}}`,
		`"unused":null`, fmt.Sprintf(`"level%d":%s`, levels, last),
	}
	for i := range levels {
		schemas = append(schemas, fmt.Sprintf(`"level%d":%s`, i, strings.ReplaceAll(level, "NEXT", refer(i+1))))
	}
	doc, err := parse("test", []byte(`{"components":{"schemas":{`+strings.Join(schemas, ",")+`}}}`))
	if err != nil {
		t.Fatal(err)
	}
	return doc.resolve(schema.GroupVersionKind{Group: "g", Version: "v1", Kind: "K"}, limits)
}

const twoReferences = `{"additionalProperties":true,"properties":{"a":NEXT,"b":{"allOf":[NEXT]}}}`

func TestReferencesAreExpandedOnlyUpToTheLimits(t *testing.T) {
	for name, test := range map[string]struct {
		levels      int
		level, last string
		want        *budget.Bound
	}{
		"fields that double":         {60, twoReferences, `{}`, budget.KindFields},
		"elements that double":       {60, `{"items":NEXT,"additionalProperties":NEXT}`, `{}`, budget.KindFields},
		"many alternatives":          {0, "", `{"anyOf":[` + strings.Repeat("{},", 1<<18) + `{}]}`, budget.KindFields},
		"many that are null":         {0, "", `{"allOf":[` + strings.Repeat("null,", 1<<18) + `{}]}`, budget.KindFields},
		"a long text in many fields": {10, twoReferences, `{"description":"` + strings.Repeat("a", 1<<20) + `"}`, budget.DocumentBytes},
	} {
		_, err := resolveLevels(t, test.levels, test.level, test.last, nil)
		if over, is := errors.AsType[*budget.Over](err); !is || over.Bound != test.want {
			t.Errorf("%s: got %v, want that it exceeds %s", name, err, test.want.Name)
		}
	}
}

func TestAKindAtItsLimitIsResolved(t *testing.T) {
	const fields = 1 + 1 + 2 + 4
	resolved, err := resolveLevels(t, 2, twoReferences, `{"type":"string"}`, budget.Limits{budget.KindFields: fields, budget.DocumentBytes: 1})
	if err != nil {
		t.Fatal(err)
	}
	if last := resolved.Properties["spec"].Properties["a"].Properties["b"]; crdschema.Fields(resolved) != fields || !last.Type.Contains("string") {
		t.Errorf("got %d fields, and a last one of type %v", crdschema.Fields(resolved), last.Type)
	}
}

func TestAMalformedSchemaIsAnError(t *testing.T) {
	if resolved, err := resolveLevels(t, 1, twoReferences, `{"properties":5}`, nil); err == nil {
		t.Errorf("got %v", resolved)
	}
}
