package engine

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// A child is held back while its resource waits, as a Deployment does behind a failed migration. It keeps running, so the instance's
// status goes on to describe it, and its replicas follow the spec. No other resource can read it.

// observeHeldBack lets the status read the existing children of a node that has to wait.
func (p *planner) observeHeldBack(node *NodePlan) {
	if node.Outcome != Pending || node.Produced || node.External {
		return
	}
	var live []*unstructured.Unstructured
	for _, key := range p.existingOf(node.ID) {
		if key.Target == node.Target && key.GroupResource == node.GVR.GroupResource() {
			live = append(live, p.observed[key])
		}
	}
	if len(live) == 0 {
		return
	}
	if node.Collection {
		live = p.inOrderOfMembers(node, live)
	} else { // the others are predecessors
		live = []*unstructured.Unstructured{slices.MaxFunc(live, compareAge)}
	}
	p.evaluation.Observe(node.ID, live)
}

// existingOf are the observed objects with a node's label, without the results of dry runs that create a child.
func (p *planner) existingOf(id v1alpha1.NodeID) []v1alpha1.ObjectKey {
	if p.byNode == nil {
		p.byNode = map[v1alpha1.NodeID][]v1alpha1.ObjectKey{}
		for key, object := range p.observed {
			if of, _, _ := unstructured.NestedString(object.Object, "metadata", "labels", v1alpha1.LabelNode); object.GetUID() != "" {
				p.byNode[v1alpha1.NodeID(of)] = append(p.byNode[v1alpha1.NodeID(of)], key)
			}
		}
	}
	return p.byNode[id]
}

func compareAge(a, b *unstructured.Unstructured) int {
	return cmp.Or(a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time), compareNames(a, b))
}

func compareNames(a, b *unstructured.Unstructured) int {
	return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
}

// inOrderOfMembers leaves out those that the list no longer has. If the list has to wait too, it sorts all by their names.
func (p *planner) inOrderOfMembers(node *NodePlan, live []*unstructured.Unstructured) (members []*unstructured.Unstructured) {
	names, err := p.evaluation.Names(node.ID)
	if err != nil {
		return slices.SortedFunc(slices.Values(live), compareNames)
	}
	for _, name := range names {
		if object := p.observed[node.keyOf(name)]; object != nil {
			members = append(members, object)
		}
	}
	return members
}

// describeHeldBack lets the row of such a child say what is wrong with the child itself. The row has the reason for the wait.
func (p *Plan) describeHeldBack(row *v1alpha1.ComposedResource, node *NodePlan) {
	live := p.observed[row.Key()]
	// A readyWhen takes the place of the status of other kinds. A child that is to be replaced says nothing about its successor.
	speaksForItself := (!node.HasReadyWhen || workloads.RunsAlways(node.GVK.GroupKind())) && !node.UpdatePolicy.Replaces()
	if live == nil || node.Outcome != Pending || node.Produced || !speaksForItself || p.lacksOptional(node) || IsInstance(live) {
		return
	}
	report := readiness.Of(readiness.Input{Object: live, Known: node.knownKind()})
	if report.CountsAsReady() {
		return
	}
	wait := *row
	p.reportReadiness(row, live, report)
	row.WaitingFor, row.Message = wait.WaitingFor, Truncated(row.Message+", and is not updated while "+wait.Message)
}

// ReplicasOf are the numbers that the workloads of a node are going to get. It only has those that read nothing but the instance, and
// that no autoscaler sets.
func (p *Plan) ReplicasOf(node *NodePlan) map[v1alpha1.ObjectKey]int64 {
	isExternal := slices.ContainsFunc(node.ExternalFields, func(path FieldPath) bool {
		return len(path) <= len(workloads.ReplicasPath) && slices.Equal(path, workloads.ReplicasPath[:len(path)])
	})
	if node.External || node.Produced || isExternal || p.startError != nil || !workloads.RunsAlways(node.GVK.GroupKind()) {
		return nil
	}
	replicas := map[v1alpha1.ObjectKey]int64{}
	for name, number := range p.evaluation.Replicas(node.ID) {
		replicas[node.keyOf(name)] = number
	}
	return replicas
}
