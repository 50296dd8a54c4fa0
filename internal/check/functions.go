package check

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// NoFunction is said of blueprints and instances whose revision names a Function that isn't stored.
const NoFunction Problem = "NoFunction"

var functionKinds = schema.GroupResource{Group: v1alpha1.GroupVersion.Group, Resource: "functions"}

type function struct {
	v1alpha1.Function
	at location
}

// checkFunctions is for a revision that the object at a location uses. The Functions of unused revisions may be deleted by force.
func (l *look) checkFunctions(at location, used *revision) {
	if !used.functionsChecked {
		used.functionsChecked, used.missingFunctions = true, l.missingFunctions(used)
	}
	for _, name := range used.missingFunctions {
		l.add(NoFunction, at, nil, fmt.Sprintf("revision %d names the Function %q, which isn't stored", used.Spec.Revision, name))
	}
}

// missingFunctions also reports the Functions that are not ready.
func (l *look) missingFunctions(of *revision) (missing []string) {
	for _, name := range of.Spec.Graph.Pipeline.Functions() {
		stored := slices.IndexFunc(l.functions, func(f *function) bool { return f.at.cluster == of.at.cluster && f.at.name == name })
		if stored < 0 {
			missing = append(missing, name)
			continue
		}
		if ready := meta.FindStatusCondition(l.functions[stored].Status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Status == metav1.ConditionFalse {
			l.notChecked(fmt.Sprintf("what the Function %q of %s produces", name, of.at.cluster), fmt.Errorf("it is not ready: %s", ready.Message))
		}
	}
	return missing
}
