package kro

import (
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// While the object of an optional externalRef is absent, the nodes that need it wait, so that their children stay. For all others, it
// and these nodes are left out.

func (s *state) isLeftOut() bool { return s.ignored || s.absent }

// isForAbsent says whether an error is the wait for such an object.
func (ev *evaluation) isForAbsent(err error) bool {
	waiting, waits := errors.AsType[*engine.Waiting](err)
	return waits && waiting.Missing != "" && ev.graph.nodes[waiting.Node].mayBeAbsent
}

// IsNamedInSpec implements engine.Evaluation.
func (ev *evaluation) IsNamedInSpec(id v1alpha1.NodeID) bool {
	spec := specValue{value: ev.instance.Object["spec"], schema: ev.graph.spec}
	return spec.names(ev.graph.nodes[id], ev.state(id).writtenName)
}

// standIn has only the final name of a child that waits, so that a reference to the child does not come and go with its source. It is
// nil for a list, and if the name has to wait too.
func (ev *evaluation) standIn(n *node) (value any) {
	if n.isList() || ev.finalName == nil {
		return nil
	}
	names, err := ev.Names(n.ID)
	if err != nil {
		return nil
	}
	object := &unstructured.Unstructured{}
	object.SetNamespace(names[0].Namespace)
	object.SetName(names[0].Name)
	return n.types.value(object.Object)
}
