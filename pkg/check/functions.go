package check

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// NoFunction is said of blueprints and instances whose revision names a Function that isn't stored.
const NoFunction Problem = "NoFunction"

var functionKinds = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "functions"}

// checkFunctions is for a revision that the object at a location uses. The Functions of unused revisions may be deleted by force.
func (l *look) checkFunctions(at location, used *revision) {
	for _, name := range used.Spec.Graph.Pipeline.Functions() {
		if !slices.Contains(l.functions, v1alpha1.FunctionKey{Cluster: used.at.cluster, Name: name}) {
			l.add(NoFunction, at, nil, fmt.Sprintf("revision %d names the Function %q, which isn't stored", used.Spec.Revision, name))
		}
	}
}
