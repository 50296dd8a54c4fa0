package deletion

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAnEditConfinesASelectorOnlyOnRequest(t *testing.T) {
	nodes := []engine.Node{{Target: v1alpha1.TargetHost, External: true, Selects: true, Namespaced: true}}
	before, after := IsolatedBlueprint{Program: &engine.Program{Nodes: nodes}}, IsolatedBlueprint{Program: &engine.Program{Nodes: nodes, Isolates: true}}
	if CheckIsolation(before, after) == nil {
		t.Error("isolation begins unasked")
	}
	after.Hosts = &v1alpha1.Hosts{Namespaces: v1alpha1.NamespacesIsolated}
	if err := CheckIsolation(before, after); err != nil {
		t.Error(err)
	}
}
