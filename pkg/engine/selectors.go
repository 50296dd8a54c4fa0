package engine

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

// A Service gets a new selector at once, and Pods get new labels one by one. So that it keeps its endpoints, the Service keeps its
// selector until the new Pods can take over. The labels that both have would select all of them, but perhaps also another tenant's.

var (
	services     = schema.GroupResource{Resource: "services"}
	heldSelector = HeldFields{{Path: FieldPath{"spec", "selector"}}}
)

// delaySelectors changes the planned Services in that way. All nodes must have been visited.
func (p *planner) delaySelectors() {
	for i := range p.nodes {
		node := &p.nodes[i]
		if node.GVR.GroupResource() != services || node.UpdatePolicy == v1alpha1.UpdateRunOnce {
			continue
		}
		for j := range node.Children {
			if service := &node.Children[j]; p.awaitsPods(*service) {
				p.keepSelector(node, service)
			}
		}
	}
}

// keepSelector copies the object, which expressions may have read.
func (p *planner) keepSelector(node *NodePlan, service *Child) {
	service.Object = heldSelector.Kept(service.Object, service.Observed).DeepCopy()
	p.naming.mark(node.Node, service.Object)
	if service.hashed != nil {
		service.hashed = node.WithExternal(service.Object, nil).DeepCopy()
	}
}

// awaitsPods says whether the planned selector has a label that only the next Pods of one of the Service's workloads get.
func (p *planner) awaitsPods(service Child) bool {
	planned, live := selectorOf(service.Object), selectorOf(service.Observed)
	if len(live) == 0 || selects(planned, live) {
		return false
	}
	for key, workload := range p.observed {
		own := workloads.Of(workload).Selector().MatchLabels
		isBeside := key.Target == service.Key.Target && key.Namespace == service.Key.Namespace
		if !isBeside || len(own) == 0 || !selects(own, live) || !selects(own, planned) { // the Service may be meant to switch to another
			continue
		}
		if p.lacksPodsFor(key, live, planned) {
			return true
		}
	}
	return false
}

// lacksPodsFor says whether the Pods of an observed workload are not ready for the change from one selector to the other.
func (p *planner) lacksPodsFor(key v1alpha1.ObjectKey, live, planned labels.Set) bool {
	workload := p.observed[key]
	next, isUndecided := p.planFor(key)
	if next == nil {
		return isUndecided && selects(live, podLabels(workload)) && !selects(planned, podLabels(workload))
	}
	if !next.isBehind() || !selects(planned, podLabels(next.Object)) {
		return false
	}
	return selects(live, podLabels(next.Object)) || !next.isWritten() || !workloads.HasMostlyNewPods(workload)
}

// planFor finds the plan of an existing child. Without one, it says whether a node that has to wait may yet want the child.
func (p *planner) planFor(key v1alpha1.ObjectKey) (_ *Child, isUndecided bool) {
	for i := range p.nodes {
		node := &p.nodes[i]
		if j := slices.IndexFunc(node.Children, func(c Child) bool { return c.Key == key }); j >= 0 {
			return &node.Children[j], false
		}
		isUndecided = isUndecided || (node.undecided() && node.Target == key.Target && node.GVR.GroupResource() == key.GroupResource)
	}
	return nil, isUndecided
}

func selects(selector, of labels.Set) bool {
	return labels.SelectorFromValidatedSet(selector).Matches(of)
}

func podLabels(workload *unstructured.Unstructured) labels.Set {
	return workloads.Of(workload).PodLabels()
}

// selectorOf is that of a Service, which may be nil.
func selectorOf(service *unstructured.Unstructured) labels.Set {
	if service == nil {
		return nil
	}
	found, _, _ := unstructured.NestedStringMap(service.Object, "spec", "selector")
	return found
}
