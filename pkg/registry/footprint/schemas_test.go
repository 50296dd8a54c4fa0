package footprint

import (
	"encoding/json"
	"fmt"
	"regexp"
	"runtime"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// operatorKind is the JSON of a schema, which it decodes once for each compilation.
type operatorKind struct {
	text   string
	schema *spec.Schema
}

func (o *operatorKind) Resolve(_ v1alpha1.Target, gvk schema.GroupVersionKind) (kro.Kind, error) {
	found := kro.Kind{GVR: gvk.GroupVersion().WithResource("clusters"), Namespaced: true, Schema: o.schema}
	if o.schema != nil {
		return found, nil
	}
	o.schema = &spec.Schema{}
	found.Schema = o.schema
	return found, json.Unmarshal([]byte(o.text), o.schema)
}

// compileFor returns a program with a child of the kind, and the estimate for that kind. It imports all fields if asked to.
func compileFor(t *testing.T, text string, imports bool) (*engine.Program, int64) {
	t.Helper()
	blueprint := &v1alpha1.ResourceGraphDefinition{}
	err := json.Unmarshal([]byte(`{"metadata":{"name":"apps"},"spec":{"schema":{"group":"example.org","apiVersion":"v1","kind":"App"},"resources":[`+
		`{"id":"main","template":{"apiVersion":"operator.example.org/v1","kind":"Cluster","metadata":{"name":"main"}}}]}}`), blueprint)
	if err != nil {
		t.Fatal(err)
	}
	if imports {
		blueprint.Spec.Schema.From = &v1alpha1.KindFields{Resource: "main", Spec: []string{"*"}}
	}
	known := &operatorKind{text: text}
	program, errs := kro.Compile(blueprint, v1alpha1.ExportKey{Cluster: "provider"}, known, nil)
	if checksum := regexp.MustCompile(`set it to (\w+)`).FindStringSubmatch(fmt.Sprint(errs)); checksum != nil {
		blueprint.Spec.Schema.From.Checksum = checksum[1]
		program, errs = kro.Compile(blueprint, v1alpha1.ExportKey{Cluster: "provider"}, known, nil)
	}
	if len(errs) > 0 {
		t.Fatal(errs[0])
	}
	return program, OfKind("", known.schema)
}

// serve also builds what only the first write needs.
func serve(t *testing.T, crd *apiextensionsv1.CustomResourceDefinition) *kind.Kind {
	t.Helper()
	served, err := kind.New(crd)
	if err != nil {
		t.Fatal(err)
	}
	object := &unstructured.Unstructured{}
	object.SetGroupVersionKind(served.GVK())
	if _, err := served.Scope().FieldManager.Update(object.DeepCopy(), object, "test"); err != nil {
		t.Fatal(err)
	}
	return served
}

func TestTheEstimateCoversSchemas(t *testing.T) {
	objectWith := func(fields string) string { return `{"type":"object","properties":{` + fields + `}}` }
	description := `"description":"` + strings.Repeat("text ", 40) + `"`
	for name, fields := range map[string]string{
		"plain fields":     repeated(600, `"f#":{"type":"string"}`),
		"described fields": repeated(100, `"g#":`+objectWith(repeated(5, `"f#":{"type":"string",`+description+`}`))),
		"lists":            repeated(150, `"g#":{"type":"array",`+description+`,"items":`+objectWith(`"a":{"type":"integer"},"b":{"type":"boolean"}`)+`}`),
		"choices":          repeated(50, `"f#":{"type":"string","enum":[`+repeated(200, `"choice#"`)+`]}`),
	} {
		text := objectWith(`"apiVersion":{"type":"string"},"kind":{"type":"string"},"metadata":` + objectWith(`"name":{"type":"string"}`) + `,"spec":` + objectWith(fields))
		for _, imports := range []bool{false, true} {
			program, ofKind := compileFor(t, text, imports)
			estimated, served := ofKind+OfAPI(program.CRD), serve(t, program.CRD)
			with := liveHeap()
			runtime.KeepAlive(program)
			runtime.KeepAlive(served)
			measured := with - liveHeap()
			t.Logf("%s, imported %t: take %d bytes, estimated %d", name, imports, measured, estimated)
			if ratio := float64(estimated) / float64(measured); ratio < 0.6 || ratio > 1.8 {
				t.Errorf("%s, imported %t: the estimate is %.2f times the heap", name, imports, ratio)
			}
		}
	}
}

func TestAKindCountsOnceForAWorkspace(t *testing.T) {
	shared, own := engine.UsedKind{Hash: "shared", SchemaBytes: 1000}, engine.UsedKind{Hash: "own", SchemaBytes: 2000}
	served := Programs{
		Current: []*engine.Program{
			{Blueprint: "a", SchemaBytes: 10, CompiledBytes: 1, Kinds: engine.UsedKinds{shared}},
			{Blueprint: "b", SchemaBytes: 20, CompiledBytes: 2, Kinds: engine.UsedKinds{shared}},
		},
		Earlier: []*engine.Program{{Blueprint: "a", SchemaBytes: 40, CompiledBytes: 4, Kinds: engine.UsedKinds{shared}}},
	}
	if got := served.bytes(); got != 1074 {
		t.Errorf("they take %d bytes, want the kind, all APIs and the earlier expressions", got)
	}
	for blueprint, want := range map[string]int64{"a": 2040, "new": 2050} {
		if got := served.growthBy(&engine.Program{Blueprint: blueprint, SchemaBytes: 50, Kinds: engine.UsedKinds{shared, own, own}}); got != want {
			t.Errorf("%s adds %d bytes, want %d", blueprint, got, want)
		}
	}
}
