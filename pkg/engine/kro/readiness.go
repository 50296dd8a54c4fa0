package kro

import (
	"slices"
	"strings"

	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// complete gives the program's nodes what the checks have found out since these were copied.
func (g *compiledGraph) complete(nodes []engine.Node) {
	for i := range nodes {
		n := g.nodes[nodes[i].ID]
		n.Traits = g.traitsOf(n.ID)
		nodes[i].Traits, nodes[i].Reserved, nodes[i].DataNames = n.Traits, n.Reserved, n.DataNames
	}
}

func (g *compiledGraph) traitsOf(id v1alpha1.NodeID) (traits engine.Traits) {
	n := g.nodes[id]
	if n == nil || n.types == nil || n.types.schema == nil {
		return traits
	}
	traits.OpenNames, traits.MayBeAbsent, traits.Reads = n.openNames, n.mayBeAbsent, n.readNodes
	traits.IsConditional = len(n.include) > 0
	traits.ReadsGeneration = slices.ContainsFunc(n.ready, func(condition *expression) bool {
		return strings.Contains(condition.source, v1alpha1.FieldObservedGeneration)
	})
	status, hasStatus := possibleField(*n.types.schema, "status")
	conditions, hasConditions := possibleField(status, "conditions")
	_, isInstance := status.Properties["composition"]
	// Anybody can use the category's name, also for a kind that can never have the condition Ready.
	if isManaged := n.Managed || looksManaged(n.types.schema); isManaged && hasConditions {
		traits.Categories = []string{v1alpha1.CategoryManaged}
	}
	traits.HasStatus = hasStatus && !isInstance
	switch {
	case isInstance:
	case hasConditions && mayHaveReady(conditions):
		traits.ReadyWhenExample = "status.conditions.exists(c, c.type == 'Ready' && c.status == 'True')"
	case status.Properties["ready"].Type.Contains("boolean"):
		traits.ReadyWhenExample = "status.ready"
	}
	return traits
}

// mayHaveReady says whether a list of conditions has the usual form, and allows the type Ready.
func mayHaveReady(conditions spec.Schema) bool {
	if conditions.Items == nil || conditions.Items.Schema == nil {
		return len(conditions.Type) == 0
	}
	name, hasType := possibleField(*conditions.Items.Schema, "type")
	status, hasStatus := possibleField(*conditions.Items.Schema, "status")
	isText := len(status.Type) == 0 || status.Type.Contains("string")
	allowsReady := len(name.Enum) == 0 || slices.Contains(name.Enum, v1alpha1.ConditionReady)
	return hasType && hasStatus && isText && allowsReady
}

// possibleField also finds a field that is only allowed as an unknown one.
func possibleField(of spec.Schema, name string) (_ spec.Schema, mayExist bool) {
	if declared, found := of.Properties[name]; found {
		return declared, true
	}
	if isOpen, _ := of.Extensions.GetBool("x-kubernetes-preserve-unknown-fields"); isOpen {
		return spec.Schema{VendorExtensible: of.VendorExtensible}, true
	}
	return spec.Schema{}, false
}
