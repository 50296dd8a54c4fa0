package claimscope_test

import (
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

func TestOnlyAPIsThatCouldHoldUpADeletionAskForTheClaim(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*engine.Program, *engine.Node)
		asks   bool
	}{
		"a Namespace":         {func(*engine.Program, *engine.Node) {}, true},
		"a default instance":  {func(p *engine.Program, _ *engine.Node) { p.DefaultInstance, p.Nodes = "default", nil }, true},
		"a namespaced API":    {func(p *engine.Program, _ *engine.Node) { p.CRD.Spec.Scope = apiextensionsv1.NamespaceScoped }, false},
		"a namespaced child":  {func(_ *engine.Program, n *engine.Node) { n.Namespaced = true }, false},
		"a child on the host": {func(_ *engine.Program, n *engine.Node) { n.Target = v1alpha1.TargetHost }, false},
		"a custom resource":   {func(_ *engine.Program, n *engine.Node) { n.GVR.Group = "example.org" }, false},
		"a reference":         {func(_ *engine.Program, n *engine.Node) { n.External = true }, false},
		"a replaced child":    {func(_ *engine.Program, n *engine.Node) { n.UpdatePolicy = v1alpha1.UpdateReplace }, false},
	} {
		program := &engine.Program{CRD: &apiextensionsv1.CustomResourceDefinition{}, Nodes: []engine.Node{{Target: v1alpha1.TargetConsumer}}}
		program.CRD.Spec.Scope = apiextensionsv1.ClusterScoped
		test.change(program, &program.Nodes[0])
		if got := claimscope.ClaimsWorkspaceEnd(program); got != test.asks {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
