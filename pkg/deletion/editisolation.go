package deletion

import (
	"slices"

	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// IsolatedBlueprint is a program with the spec.hosts that its author wrote.
type IsolatedBlueprint struct {
	Program *engine.Program
	Hosts   *v1alpha1.Hosts
}

func (b IsolatedBlueprint) statesNamespaces() bool { return b.Hosts != nil && b.Hosts.Namespaces != "" }

// CheckIsolation rejects an edit that changes the mode of namespaces as a side effect. Children would move, and selectors would read
// other objects.
func CheckIsolation(before, after IsolatedBlueprint) *field.Error {
	at := field.NewPath("spec", "hosts", "namespaces")
	isOnHost := func(node engine.Node) bool { return node.Target == v1alpha1.TargetHost }
	readsAll := func(node engine.Node) bool {
		return isOnHost(node) && node.Selects && node.Namespaced && node.Namespace == ""
	}
	switch {
	case before.Program.Isolates == after.Program.Isolates, after.statesNamespaces():
		return nil
	case after.Program.Isolates && slices.ContainsFunc(before.Program.Nodes, readsAll):
		return field.Required(at, "this edit would isolate namespaces, so that a selector no longer finds its objects: set Isolated, or name a namespace")
	case before.Program.Isolates && !before.statesNamespaces() && slices.ContainsFunc(after.Program.Nodes, isOnHost):
		return field.Required(at,
			"the instances have isolated namespaces by default, and this edit would end that: set Isolated to keep them, or AsWritten to share namespaces")
	default:
		return nil
	}
}
