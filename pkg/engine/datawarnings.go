package engine

import (
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// KeepsNothing is the warning about a data policy without any effect.
const KeepsNothing = "the data policy keeps nothing, since no resource of the blueprint holds data"

// MayHoldData says whether a data policy can keep a child of any instance.
func (p *Program) MayHoldData() bool {
	return slices.ContainsFunc(p.Nodes, func(node Node) bool { return HoldsData(&node) || node.mayShowData() })
}

// AllWarnings are Warnings, and those about data. These can't be told before the nodes have their origins.
func (p *Program) AllWarnings() []Warning {
	warnings := slices.Clone(p.Warnings)
	var unknown []string
	for _, node := range p.Nodes {
		if node.mayBePresumedData() && !HoldsData(&node) && !node.DeletionPolicy.Keeps() && node.Target != v1alpha1.TargetConsumer {
			unknown = append(unknown, fmt.Sprintf("%q (%s)", node.ID, node.GVK.Kind))
		}
	}
	if len(unknown) > 0 {
		warnings = append(warnings, Warning{Field: "spec.resources", Message: fmt.Sprintf(
			"set holdsData to true or false for %s: krop sees no sign of data in the kind, so an edit of the blueprint may delete such objects",
			Truncated(strings.Join(unknown, ", ")))})
	}
	if slices.ContainsFunc(p.DataPolicies(), v1alpha1.DeletionPolicy.Keeps) && !p.MayHoldData() {
		warnings = append(warnings, Warning{Field: "spec.dataPolicy", Message: KeepsNothing + ": set holdsData: true on those that do"})
	}
	return warnings
}
