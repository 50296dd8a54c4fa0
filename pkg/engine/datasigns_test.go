package engine_test

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

func TestTheNoDataOfAnEarlierReleaseIsJudgedAgain(t *testing.T) {
	routes := schema.GroupVersionResource{Group: "gateway.networking.k8s.io", Resource: "httproutes"}
	namespaces := schema.GroupVersionResource{Resource: "namespaces"}
	for name, c := range map[string]struct {
		node             engine.Node
		basis            v1alpha1.DataBasis
		finalizer        string
		isDropped, holds bool
	}{
		"a built-in kind":              {node: engine.Node{GVR: schema.GroupVersionResource{Group: "networking.k8s.io"}}, isDropped: true, finalizer: "a/b"},
		"a namespace":                  {node: engine.Node{GVR: namespaces}, holds: true},
		"a namespace without data":     {node: engine.Node{GVR: namespaces, Data: new(false)}},
		"no sign":                      {node: engine.Node{GVR: routes}, finalizer: "foregroundDeletion"},
		"a sign in the kind":           {node: engine.Node{GVR: routes, Stateful: true}, holds: true},
		"nothing to judge by":          {node: engine.Node{GVR: routes}, isDropped: true, holds: true},
		"judged by this release":       {node: engine.Node{GVR: routes}, isDropped: true, basis: v1alpha1.DataDetected},
		"a finalizer since then":       {node: engine.Node{GVR: routes}, isDropped: true, basis: v1alpha1.DataDetected, finalizer: "a/b", holds: true},
		"a finalizer, and declared no": {node: engine.Node{GVR: routes}, isDropped: true, basis: v1alpha1.DataDeclared, finalizer: "a/b"},
	} {
		node, live := &c.node, &unstructured.Unstructured{}
		if live.SetFinalizers(strings.Fields(c.finalizer)); c.isDropped {
			node = nil
		}
		recorded := fate.Class{Data: fate.Data{Mark: v1alpha1.DataNone, Basis: c.basis}}
		found := fate.Child{Key: v1alpha1.ObjectKey{GroupResource: c.node.GVR.GroupResource()}, Resource: node.Declared(), Recorded: recorded, Live: live}.Class().Data
		if (found.Mark == v1alpha1.DataHeld) != c.holds {
			t.Errorf("%s: %v", name, found)
		}
	}
}

func TestAuthorsAreWarnedOfAPolicyThatKeepsNothing(t *testing.T) {
	custom := schema.GroupVersionResource{Group: "example.org", Resource: "engines"}
	for name, c := range map[string]struct {
		node engine.Node
		want string
	}{
		"no sign":        {engine.Node{GVR: custom}, ""},
		"a sign":         {engine.Node{GVR: custom, Stateful: true}, ""},
		"from an export": {engine.Node{GVR: custom, Origin: v1alpha1.ExportKey{Name: "engines"}}, ""},
		"declared":       {engine.Node{GVR: custom, Data: new(false)}, "spec.dataPolicy"},
		"only read":      {engine.Node{GVR: custom, External: true}, "spec.dataPolicy"},
	} {
		program, got := engine.Program{Nodes: []engine.Node{c.node, c.node}, DataPolicy: &v1alpha1.DataPolicy{Default: v1alpha1.DeletionRetain}}, ""
		for _, warning := range program.AllWarnings() {
			got += warning.Field
		}
		if got != c.want {
			t.Errorf("%s: warnings about %q, want %q", name, got, c.want)
		}
	}
}
