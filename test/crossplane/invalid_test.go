package crossplane

import (
	"strings"
	"testing"
)

const lockDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: locks.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Lock, plural: locks}
  versions:
  - name: v1
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec:
            type: object
            required: [door, pins]
            x-kubernetes-validations: [{rule: self.pins != 4, message: four pins are out of stock}]
            properties:
              door: {type: string}
              pins: {type: integer, default: 5, maximum: 7}
              port: {x-kubernetes-int-or-string: true}
              inner: {type: object, x-kubernetes-embedded-resource: true, x-kubernetes-preserve-unknown-fields: true}
`

const houseWithObject = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: houses}
spec:
  schema: {group: example.org, apiVersion: v1, kind: House, spec: {pins: integer}}
  pipeline:
    COMPOSITE
    steps:
    - name: patch
      function: patch-and-transform
      input:
        apiVersion: pt.fn.crossplane.io/v1beta1
        kind: Resources
        resources:
        - {name: door, base: {apiVersion: v1, kind: ConfigMap}, patches: [{type: ToCompositeFieldPath, fromFieldPath: metadata.uid, toFieldPath: status.door}]}
        - {name: tried, base: OBJECT}
  resources:
  - {id: doors, produced: {apiVersion: v1, kind: ConfigMap}}
  - {id: roles, produced: {apiVersion: rbac.authorization.k8s.io/v1, kind: Role}}
  - {id: locks, holdsData: false, produced: {apiVersion: example.com/v1, kind: Lock}}
---
{apiVersion: example.org/v1, kind: House, metadata: {name: home}, spec: {pins: 9}}
`

func TestRenderChecksProducedObjects(t *testing.T) {
	lock := func(spec string) string { return "{apiVersion: example.com/v1, kind: Lock, spec: {" + spec + "}}" }
	const fromSibling, fromUser = ", patches: [{fromFieldPath: status.door, toFieldPath: spec.door}]", ", patches: [{fromFieldPath: spec.pins}]"
	flags := append(start(t), "--schemas", write(t, "locks.yaml", lockDefinition))
	for name, c := range map[string]struct {
		object, composite, want string
		passes                  bool
	}{
		"valid with a default": {object: lock("door: a, port: 1, inner: {apiVersion: v1, kind: A, b: c}"), want: "door: a", passes: true},
		"missing":              {object: lock("pins: 1") + fromSibling, want: `object "tried" is invalid: spec.door: Required value`},
		"unknown":              {object: lock("door: a, colour: red"), want: "spec.colour: Forbidden: there is no such field"},
		"rule":                 {object: lock("door: a, pins: 4"), want: "four pins are out of stock"},
		"built-in unknown":     {object: "{apiVersion: v1, kind: ConfigMap, date: {a: b}}", want: `unknown field "date"`},
		"built-in wrong type":  {object: "{apiVersion: v1, kind: ConfigMap, data: {a: 1}}", want: "ConfigMap.data"},
		"built-in missing":     {object: "{apiVersion: rbac.authorization.k8s.io/v1, kind: Role, rules: [{resources: [pods]}]}", want: "rules[0].verbs: Required value"},
		"valid later":          {object: lock("pins: 1") + fromSibling, composite: "composite: {}", want: "is not valid yet", passes: true},
		"the user's mistake":   {object: lock("door: a") + fromUser, composite: "composite: {}", want: "is invalid: spec.pins: Invalid value: 9"},
	} {
		t.Run(name, func(t *testing.T) {
			file := write(t, "house.yaml", strings.NewReplacer("COMPOSITE", c.composite, "OBJECT", c.object).Replace(houseWithObject))
			out, said, err := krop(append([]string{"render", "-f", file}, flags...)...)
			if (err == nil) != c.passes || !strings.Contains(said+out, c.want) {
				t.Errorf("want %q, got %v\n%s%s", c.want, err, said, out)
			}
		})
	}
}
