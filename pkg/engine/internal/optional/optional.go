// Package optional has the methods of an engine.Evaluation that its released interface lacks. The planner asks for them, and the
// language asserts that it has them, so that a changed signature does not compile.
package optional

import (
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Expecting can tell which object a reference is going to read.
type Expecting interface {
	Expected(id v1alpha1.NodeID) (types.NamespacedName, error)
}

// Abandonable can end early.
type Abandonable interface{ StopIf(abandoned func() bool) }

// SelfNaming has templates that can read the final names of their own objects. Node is engine.Node.
type SelfNaming[Node any] interface {
	NameWith(final func(node *Node, written types.NamespacedName) (types.NamespacedName, error))
}
