package kro

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

const brokerFields = `
spec:
  type: object
  required: [disk]
  properties:
    disk: {type: object, properties: {size: {x-kubernetes-int-or-string: true, anyOf: [{type: integer}, {type: string}]}, class: {type: string}}}
    tls: {type: object, required: [issuer], properties: {issuer: {type: string}, days: {type: integer}}}
    since: {type: string, format: date-time, x-kubernetes-validations: [{rule: self == oldSelf}]}
    namespace: {type: string, maxLength: 9, x-kubernetes-validations: [{rule: self.matches(self)}]}
    2fa: {type: boolean}
    max-age: {type: number}
    free: {type: object, x-kubernetes-preserve-unknown-fields: true}
status:
  type: object
  properties:
    day: {type: string, format: date}
    node: {type: object, properties: {zone: {type: string}, address: {type: string}}}
    conditions: {type: array, items: {type: object, properties: {type: {type: string}, status: {type: string}}}}
`

func compileBroker(t *testing.T, stage Stage, limits Limits, declared, template string) (*engine.Program, error) {
	t.Helper()
	var fields map[string]spec.Schema
	if err := yaml.Unmarshal([]byte(brokerFields), &fields); err != nil {
		t.Fatal(err)
	}
	object, version := anyObject(), schema.GroupVersion{Group: "mq.example.org", Version: "v1"}
	object.Extensions, object.Properties["spec"], object.Properties["status"] = nil, fields["spec"], fields["status"]
	blueprint := blueprintFromYAML(t, fmt.Appendf(nil, `{metadata: {name: a}, spec: {schema: {apiVersion: v1, kind: Offer, %s}, resources: [
  {id: main, template: {apiVersion: mq.example.org/v1, kind: Broker, metadata: {name: a}, spec: {%s}}}]}}`, declared, template))
	kinds := testKinds{version.WithKind("Broker"): {GVR: version.WithResource("brokers"), Namespaced: true, Schema: object}}
	program, errs := stage.Compile(blueprint, testExport, kinds, limits)
	return program, errs.ToAggregate()
}

func brokerOrder(fields string) []byte {
	return []byte("{apiVersion: kro.run/v1, kind: Offer, metadata: {name: a, namespace: b, uid: c}, spec: {" + fields + "}}")
}

func TestTakenFieldsReachTheChildAsTheyAre(t *testing.T) {
	const odd = `disk: {size: 5}, since: "2020-01-01T01:00:00.50+01:00", namespace: "${a}", 2fa: false, max-age: 1.5, free: {a: [1, {b: null}]}`
	for name, c := range map[string]struct{ chosen, template, given, want string }{
		"odd names and types":      {"disk.size, since, namespace, 2fa, max-age, free.a", "", odd, odd},
		"absent":                   {"disk.size, tls.issuer, 2fa, free.a", "", "", "disk: {}"},
		"beside fixed ones":        {"disk.size", "disk: {class: fast}", "disk: {size: 1Gi}", "disk: {size: 1Gi, class: fast}"},
		"another revision's field": {"tls.issuer", "disk: {}", "tls: {issuer: a, days: 1}", "disk: {}, tls: {issuer: a}"},
		"the author's expression":  {"disk.class", `disk: {class: "a-${schema.spec.disk.class}"}`, "disk: {class: b}", "disk: {class: a-b}"},
	} {
		t.Run(name, func(t *testing.T) {
			program, err := compileBroker(t, Submitted, nil, "spec: {own: string | default=a}, from: {resource: main, spec: ["+c.chosen+"]}", c.template)
			if err != nil {
				t.Fatal(err)
			}
			children, err := program.Graph.(*compiledGraph).start(instanceFromYAML(t, brokerOrder(c.given))).Desired("main")
			if err != nil {
				t.Fatal(err)
			}
			if got := children[0].Object["spec"]; engine.HashOf(got) != engine.HashOf(instanceFromYAML(t, brokerOrder(c.want)).Object["spec"]) {
				t.Errorf("got %v, want %s", got, c.want)
			}
		})
	}
}

func TestOnlyTheChosenStatusComesBack(t *testing.T) {
	program, err := compileBroker(t, Submitted, nil, `from: {resource: main, status: [day, node.zone, conditions]},
  status: {conditions: ['${runtime.newCondition({type: "Own", status: "True"})}']}`, "disk: {}")
	if err != nil {
		t.Fatal(err)
	}
	for status, want := range map[string]string{
		"": "map[] Own=True",
		`status: {day: "2020-01-01", node: {zone: a, address: b, newer: c}, conditions: [{type: Ready, status: "True"}, {type: Stalled, status: "False"},
  {type: Own, status: "False"}, {type: Twice, status: "True"}, {type: Twice, status: "False"}, {type: Vague}, {status: "True"}]}`: "map[day:2020-01-01 node:map[zone:a]] Own=True Twice=True Vague=Unknown",
	} {
		instance, child := instanceFromYAML(t, brokerOrder("")), instanceFromYAML(t, []byte("{kind: Broker, "+status+"}"))
		observed, read := observedBy(program, instance, []seen{{Node: "main", UID: "u", Merge: child.Object}}, nil)
		plan := program.Plan(instance, "consumer1", observed, read)
		conditions, unknown, err := plan.Conditions(nil)
		got := fmt.Sprint(plan.Status)
		for _, c := range conditions {
			got += " " + c.Type + "=" + c.Status
		}
		if got != want || err != nil || unknown != nil || plan.StatusError != nil || len(plan.StatusWaiting) > 0 {
			t.Errorf("got %s, want %s: %v, %v, %v, %v", got, want, err, unknown, plan.StatusError, plan.StatusWaiting)
		}
	}
}

func TestTakenRulesAreNoStricterThanTheKinds(t *testing.T) {
	program, err := compileBroker(t, Submitted, nil, "from: {resource: main, spec: [since, namespace]}", "disk: {}")
	if err != nil {
		t.Fatal(err)
	}
	validate := structuralValidator(t, program)
	edited := instanceFromYAML(t, brokerOrder(`since: "2020-01-01T00:00:00Z", namespace: "("`)).Object
	for old, want := range map[string]int{"": 0, `since: "2021-01-01T00:00:00Z"`: 1} {
		if errs := validate(edited, instanceFromYAML(t, brokerOrder(old)).Object); len(errs) != want {
			t.Errorf("after {%s}: %v", old, errs)
		}
	}
}

func TestARollbackKeepsOnlyTheFieldsThatTheKindStillHas(t *testing.T) {
	const declared = "from: {resource: main, spec: [since]}, kept: {fields: [{from: {resource: main, spec: [since, gone, 2fa], status: [gone]}}]}"
	program, err := compileBroker(t, Submitted, nil, declared, "disk: {}")
	if err != nil {
		t.Fatal(err)
	}
	if fields := program.CRD.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["spec"].Properties; len(fields) != 2 || fields["2fa"].Type != "boolean" {
		t.Errorf("got %v", fields)
	}
}

func TestMistakesInFromAreNamed(t *testing.T) {
	for declared, want := range map[string]string{
		"from: {resource: other}":                                              "spec.schema.from.resource: Invalid",
		"from: {resource: main, spec: [since, nosuch]}":                        "spec.schema.from.spec[1]: Invalid",
		"from: {resource: main, spec: [tls]}":                                  "spec.schema.from.checksum: Required",
		"from: {resource: main, spec: [tls], checksum: old}":                   "spec.schema.from.checksum: Invalid",
		"from: {resource: main, spec: [tls.days]}":                             "template.spec.tls.issuer: Required",
		"from: {resource: main, spec: [disk.class]}":                           "template.spec.disk.class: Forbidden",
		"from: {resource: main, spec: [since]}, spec: {since: string}":         "spec.schema.spec.since: Forbidden",
		"from: {resource: main, status: [day]}, status: {day: '${main.kind}'}": "spec.schema.status.day: Forbidden",
		"from: {resource: main}, previousVersions: [{apiVersion: v1beta1}]":    "spec.schema.from: Forbidden",
	} {
		for _, stage := range []Stage{Submitted, Admitted} {
			if _, err := compileBroker(t, stage, nil, declared, "disk: {class: fast}"); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %s", declared, err, want)
			}
		}
	}
}

func TestTakenFieldsAreBoundedExceptInRevisions(t *testing.T) {
	for stage, isAccepted := range map[Stage]bool{Submitted: false, Admitted: false, Revision: true} {
		_, err := compileBroker(t, stage, Limits{budget.SchemaFields: 2}, "from: {resource: main, spec: [disk.size, since]}", "")
		if (err == nil) != isAccepted {
			t.Errorf("stage %d: %v", stage, err)
		}
	}
}
