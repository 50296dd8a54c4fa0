package unread

import (
	"cmp"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

type reading struct {
	engine.Graph
	paths [][]string
}

func (r reading) FieldsRead(schema.GroupVersionKind) [][]string { return r.paths }

func changeOf(t *testing.T, kind, before, after string) (Change, *engine.Program) {
	t.Helper()
	parse := func(fields string) *unstructured.Unstructured {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte("{"+cmp.Or(kind, "apiVersion: example.org/v1, kind: Part")+", "+fields+"}"), &object.Object); err != nil {
			t.Fatal(err)
		}
		return object
	}
	change := Change{Before: parse(before), After: parse(after)}
	return change, &engine.Program{Graph: reading{}, Nodes: []engine.Node{{GVK: change.After.GroupVersionKind()}}}
}

func TestOnlyAStatusThatNothingReadsIsUnread(t *testing.T) {
	const (
		a, b    = "status: {note: a}", "status: {note: b}"
		managed = "managedFields: [{manager: first, fieldsV1: {'f:spec': {}}}"
		ready   = "conditions: [{type: Ready, status: 'True'}]"
	)
	for name, test := range map[string]struct {
		kind, before, after string
		reads               [][]string
		want                bool
	}{
		"a note":                 {before: a, after: b, reads: [][]string{{"status", "id"}, {"spec"}}, want: true},
		"a note and a condition": {before: "status: {" + ready + "}", after: "status: {note: a, " + ready + "}", want: true},
		"a first status without the subresource": {
			before: "metadata: {generation: 1, resourceVersion: '1', " + managed + "]}",
			after:  "metadata: {generation: 2, resourceVersion: '2', " + managed + ", {manager: other, fieldsV1: {'f:status': {}}}]}, " + a, want: true,
		},
		"an owner of more": {
			before: "metadata: {" + managed + "]}",
			after:  "metadata: {" + managed + ", {manager: other, fieldsV1: {'f:status': {}, 'f:spec': {}}}]}, " + a,
		},
		"a field that is read":   {before: a, after: b, reads: [][]string{{"status", "note"}}},
		"an object that is read": {before: a, after: b, reads: [][]string{nil}},
		"the parent of a field":  {after: b, reads: [][]string{{"status", "id"}}},
		"a parent that was null": {before: "status: null", after: b, reads: [][]string{{"status", "id"}}},
		"a version that is read": {before: "metadata: {}", after: "metadata: {generation: 2}, " + b, reads: [][]string{{"metadata", "generation"}}},
		"the spec":               {before: a, after: "spec: {size: 1}, " + b},
		"an annotation":          {before: "metadata: {}", after: "metadata: {annotations: {a: b}}, " + b},
		"a finalizer":            {before: "metadata: {}", after: "metadata: {finalizers: [a]}, " + b},
		"a condition":            {before: a, after: "status: {conditions: [{type: Synced, status: 'False'}]}"},
		"an inventory":           {before: "status: {composition: {}}", after: "status: {composition: {host: a}}"},
		"an outdated status":     {before: "metadata: {generation: 1}, status: {observedGeneration: 1}", after: "metadata: {generation: 2}, status: {observedGeneration: 1, note: a}"},
		"what kstatus reads":     {kind: "apiVersion: v1, kind: PersistentVolumeClaim", before: "status: {phase: Bound}", after: "status: {phase: Lost}"},
		"what a known kind reads": {
			kind:   "apiVersion: postgresql.cnpg.io/v1, kind: Cluster, spec: {}",
			before: "status: {instances: 1, readyInstances: 1, " + ready + "}", after: "status: {instances: 1, " + ready + "}",
		},
	} {
		change, program := changeOf(t, test.kind, test.before, test.after)
		program.Graph = reading{paths: test.reads}
		if got := change.IsUnread(program); got != test.want {
			t.Errorf("%s: unread is %t", name, got)
		}
	}
}

func TestWhatTakesWholeChildrenReadsEachChange(t *testing.T) {
	inVersion2 := &apiextensionsv1.CustomResourceDefinition{}
	inVersion2.Spec.Versions = []apiextensionsv1.CustomResourceDefinitionVersion{{Name: "v2"}}
	for name, edit := range map[string]func(*engine.Program){
		"functions":            func(p *engine.Program) { p.Pipeline = &engine.Pipeline{} },
		"a converted instance": func(p *engine.Program) { *p = *p.ForInstancesOf(&engine.Program{CRD: inVersion2}) },
		"another version":      func(p *engine.Program) { p.Nodes[0].GVK.Version = "v2" },
		"a managed resource":   func(p *engine.Program) { p.Nodes[0].Managed = true },
		"a run":                func(p *engine.Program) { p.Nodes[0].UpdatePolicy = v1alpha1.UpdateRunOnce },
		"a guarded Secret":     func(p *engine.Program) { p.Nodes = append(p.Nodes, engine.Node{External: true, Guarded: true}) },
	} {
		change, program := changeOf(t, "", "status: {note: a}", "status: {note: b}")
		edit(program)
		if change.IsUnread(program) {
			t.Errorf("%s: the change is unread", name)
		}
	}
}
