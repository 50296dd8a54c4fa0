package rollback_test

import (
	"reflect"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout/rollback"
)

func TestARollbackAndAnEarlierRevisionIgnoreTheSameFields(t *testing.T) {
	const plain = `spec: {a: string}`
	for name, c := range map[string]struct{ first, second, stored, want string }{
		"a new field":            {plain, `spec: {a: string, b: string}`, `a: p, b: q`, "spec.b"},
		"no value":               {plain, `spec: {a: string, b: string}`, `a: p`, ""},
		"the default":            {plain, `spec: {a: string, o: {b: integer | default=1}}`, `o: {b: 1}`, ""},
		"another value":          {plain, `spec: {a: string, o: {b: boolean | default=true}}`, `o: {b: false}`, "spec.o.b"},
		"in a list":              {`spec: {l: "[]T"}, types: {T: {a: string}}`, `spec: {l: "[]T"}, types: {T: {a: string, b: string}}`, `l: [{a: p}, {b: q}]`, "spec.l[1].b"},
		"object with any fields": {`spec: {o: object}`, `spec: {o: object, b: string}`, `o: {free: p}, b: q`, "spec.b"},
		"a later version":        {plain, `apiVersion: v2, spec: {b: string, c: string, d: string | default=x}, ` + renamed, `b: p, c: q, d: x`, "spec.c"},
	} {
		t.Run(name, func(t *testing.T) {
			first, second := compile(t, passingOn(t, schemaOf(t, c.first))), compile(t, passingOn(t, schemaOf(t, c.second)))
			third := compile(t, passingOn(t, rollback.Schema(second.Schema, schemaOf(t, c.first), nil)))
			first.Revision, second.Revision, third.Revision = 1, 2, 3
			instance := parse[*unstructured.Unstructured](t, "{apiVersion: kro.run/%s, kind: Topic, metadata: {name: a}, spec: {%s}}", second.APIVersion(), c.stored)
			before := instance.DeepCopy()
			for program, want := range map[*engine.Program]string{
				first.ForInstancesOf(second.Program): c.want, third.Program: c.want, second.Program: "", second.ForInstancesOf(third.Program): "",
			} {
				if got := strings.Join(engine.IgnoredFields(program, instance), " "); got != want {
					t.Errorf("revision %d ignores %q, want %q", program.Revision, got, want)
				}
			}
			if !reflect.DeepEqual(before, instance) {
				t.Errorf("the instance has changed to %v", instance)
			}
		})
	}
}
