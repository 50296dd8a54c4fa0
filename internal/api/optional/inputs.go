package optional

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// ChangedInputs is an engine.Evaluation that knows which nodes an update takes new values from. Without it, all dependencies count.
type ChangedInputs interface {
	// ChangedInputs returns the nodes that those fields of a template read in which the two objects differ.
	ChangedInputs(id v1alpha1.NodeID, desired, live *unstructured.Unstructured) []v1alpha1.NodeID
}
