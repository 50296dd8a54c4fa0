package engine

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// DataPolicies are what an instance may choose for its children that hold data, the default first.
func (p *Program) DataPolicies() []v1alpha1.DeletionPolicy {
	policy := v1alpha1.DataPolicy{}
	if p.DataPolicy != nil {
		policy = *p.DataPolicy
	}
	standard := cmp.Or(policy.Default, v1alpha1.DeletionDelete)
	others := slices.DeleteFunc(slices.Clone(policy.Allowed), func(other v1alpha1.DeletionPolicy) bool { return other == standard })
	return append([]v1alpha1.DeletionPolicy{standard}, others...)
}

// DataPolicyOf is what happens to the instance's children that hold data.
func (p *Program) DataPolicyOf(instance *unstructured.Unstructured) v1alpha1.DeletionPolicy {
	return p.safeguardsOf(instance).DataPolicy
}

func (p *Program) safeguardsOf(instance *unstructured.Unstructured) fate.Instance {
	safeguards := fate.InstanceOf(instance, p.DataPolicies())
	safeguards.StepFailed = hasFailedStep(instance)
	return safeguards
}

// ReviewData derives the data and the policy of each row again. No row keeps less afterwards. observed may be nil.
func (p *Program) ReviewData(instance *unstructured.Unstructured, rows []v1alpha1.ComposedResource, observed Observed) {
	named := make([]*v1alpha1.ComposedResource, 0, len(rows))
	children := make([]fate.Child, 0, len(rows))
	for i, row := range rows {
		if row.Name != "" {
			named = append(named, &rows[i])
			children = append(children, fate.Listed(row, p.declaredFor(row), observed[row.Key()]))
		}
	}
	for i, class := range fate.Classify(p.safeguardsOf(instance), children...) {
		class.PutInto(named[i])
	}
}

// CompleteRows says in rows of an earlier release whether their children hold data. The rows must be of the program's revision.
func (p *Program) CompleteRows(rows []v1alpha1.ComposedResource) {
	for i, row := range rows {
		if row.HoldsData != "" || row.Name == "" {
			continue
		}
		if resource := p.declaredFor(row); resource != nil {
			fate.Complete(&rows[i], *resource)
		}
	}
}

// ChooseDataPolicy brings the inventory of an instance up to date whose annotation for it has changed. Unlike ReviewData, it also ends an
// earlier choice.
func (p *Program) ChooseDataPolicy(instance *unstructured.Unstructured) error {
	composition, err := CompositionOf(instance)
	if err != nil || len(composition.Resources) == 0 {
		return err
	}
	for i, row := range composition.Resources {
		// Without its resource, the policy of a row may be the provider's.
		if resource := p.declaredFor(row); resource != nil {
			fate.WithdrawDataPolicy(&composition.Resources[i], *resource)
		}
	}
	p.ReviewData(instance, composition.Resources, nil)
	return SetComposition(instance, composition)
}

func (p *Program) node(id v1alpha1.NodeID) *Node {
	id = p.CurrentID(id) // a row keeps its id until the renamed node can be rendered
	for i := range p.Nodes {
		if p.Nodes[i].ID == id {
			return &p.Nodes[i]
		}
	}
	return nil
}
