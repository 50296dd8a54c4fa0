package kro

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

func TestUniqueIsCheckedAgainstTheKind(t *testing.T) {
	for path, want := range map[string]string{
		"spec.ports[*].port":           "",
		`spec.selector["a.io/b"]`:      "",
		`metadata.annotations["a.io"]`: "",
		"spec.ports.port":              "spec.ports is a list: write spec.ports[*].port",
		"spec.ports[0].port":           "expected the path of a field",
		"spec.ports[*]":                "found object",
		"spec.selector[*]":             "spec.selector is not a list",
		"spec.prots":                   "Service has no field spec.prots",
		"status.x":                     "can't be in the status",
		"metadata.uid":                 "of metadata, only",
		"":                             "expected the path of a field",
	} {
		_, errs := compileResources(t, "  - {id: a, unique: ['"+path+"'], template: {apiVersion: v1, kind: Service, metadata: {name: a}}}")
		if (len(errs) == 0) != (want == "") || !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("%s: got %v, want %q", path, errs, want)
		}
	}
	for body, want := range map[string]string{"externalRef": "only read", "target: consumer, template": "provider or host", "template": "would reveal"} {
		_, errs := compileResources(t, "  - {id: a, unique: [data.a], "+body+": {apiVersion: v1, kind: Secret, metadata: {name: a}}}")
		if !strings.Contains(fmt.Sprint(errs), want) {
			t.Errorf("%s: got %v, want %q", body, errs, want)
		}
	}
}

// revisionWithQueue compiles a stored revision whose resource queue has these fields.
func revisionWithQueue(t *testing.T, version, fields, more string) *engine.Program {
	t.Helper()
	kinds, group := maps.Clone(kindsForTest(t)), schema.GroupVersion{Group: "rabbitmq.com", Version: "v1beta1"}
	object := *kinds[schema.GroupVersionKind{Version: "v1", Kind: "ConfigMap"}].Schema
	object.Properties = maps.Clone(object.Properties)
	object.Properties["spec"] = object.Properties["data"]
	kinds[group.WithKind("Queue")] = Kind{GVR: group.WithResource("queues"), Namespaced: true, Schema: &object}
	program, errs := Revision.Compile(blueprintFromYAML(t, fmt.Appendf(nil, `
metadata: {name: things}
spec:
  schema: {kind: Thing, apiVersion: %s, group: example.org, spec: {text: string, tier: 'string | enum="a,b"'}}
  defaultTarget: host
  resources:
  - {id: queue, %s}
%s`, version, fields, more)), testExport, kinds, Limits{})
	if len(errs) > 0 {
		t.Fatal(errs.ToAggregate())
	}
	return program
}

func queueWith(spec string) string {
	return "template: {apiVersion: rabbitmq.com/v1beta1, kind: Queue, metadata: {name: q, namespace: a}, spec: {" + spec + "}}"
}

func reservedByQueue(program *engine.Program) []knownkinds.Reserved {
	return program.Nodes[slices.IndexFunc(program.Nodes, func(n engine.Node) bool { return n.ID == "queue" })].Reserved
}

func TestUniqueDefaultsSkipAnAuthorsConstants(t *testing.T) {
	chosen := queueWith(`name: "${schema.spec.text}"`)
	for fields, want := range map[string]*knownkinds.Source{
		chosen: {Inputs: []string{"spec.text"}},
		queueWith(`name: "${schema.spec.?text.orValue(uniqueName)}"`): {Inputs: []string{"spec.text"}},
		chosen + ", unique: []":                               nil,
		chosen + ", shared: true":                             nil,
		chosen + ", target: consumer":                         nil,
		queueWith("name: jobs"):                               {IsConstant: true, Constants: []string{"jobs"}},
		queueWith("name: jobs") + ", unique: [spec.name]":     {},
		queueWith(`name: jobs, vhost: "${schema.spec.text}"`): {},
		queueWith(`name: "${schema.spec.tier}"`):              {IsConstant: true, Inputs: []string{"spec.tier"}},
		queueWith(`name: "a-${queue.metadata.name}"`):         {IsHashed: true},
	} {
		var got *knownkinds.Source
		for _, reserved := range reservedByQueue(revisionWithQueue(t, "v1", fields, "")) {
			got = new(reserved.Sources["spec.name"])
		}
		if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s: %s", fields, diff)
		}
	}
}

func TestUniqueDefaultsCoverFunctionsAndEarlierVersions(t *testing.T) {
	earlier := revisionWithQueue(t, "v1", "produced: {apiVersion: rabbitmq.com/v1beta1, kind: Queue, namespace: a}", "  pipeline: {steps: [{name: a, function: a}]}")
	got := reservedByQueue(earlier.ForInstancesOf(revisionWithQueue(t, "v2", queueWith(""), "")))
	if len(got) != 1 || len(got[0].Sources) != 0 {
		t.Errorf("got %+v, want the row's rule without constants", got)
	}
}
