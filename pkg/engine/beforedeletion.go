package engine

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// A step is a node with BeforeDeletion. Its inputs are the children that it reads, also by way of externalRefs. They are not rendered
// again, but taken as the inventory has them: what they were made from may have gone with the consumer's workspace.

// stepRun is the Run.Hash of each step. Unlike other runs, a step is never replaced.
const stepRun = "beforeDeletion"

// stepPlanner makes the plan of a deletion. Only the steps have children in it.
type stepPlanner struct {
	*planner
	rows   []v1alpha1.ComposedResource
	input  PlanInput
	result *Plan
}

func (p *planner) planSteps(plan *Plan, input PlanInput) {
	s := stepPlanner{planner: p, rows: slices.DeleteFunc(slices.Clone(input.Deleting), isFormer), input: input, result: plan}
	needed := sets.New[v1alpha1.NodeID]()
	for i := range p.nodes {
		if node := &p.nodes[i]; node.BeforeDeletion > 0 {
			needed.Insert(s.readBy(node)...)
		}
	}
	for i := range p.nodes {
		switch node := &p.nodes[i]; {
		case node.BeforeDeletion > 0:
			s.visitStep(node)
		case !needed.Has(node.ID):
			s.leaveOut(node)
		case node.External:
			p.visit(node)
		default:
			s.assume(node)
		}
	}
}

// isFormer says whether a row's child is no longer the one that its resource stands for.
func isFormer(row v1alpha1.ComposedResource) bool {
	return fate.IsLeaving(row) || row.Reason == v1alpha1.ReasonKeptForWorkloads
}

// readBy returns the inputs of a step, and the externalRefs on the way.
func (s stepPlanner) readBy(node *NodePlan) (ids []v1alpha1.NodeID) {
	read := sets.New(node.DependsOn...)
	for _, other := range slices.Backward(s.nodes) { // dependents come first
		if read.Has(other.ID) && other.External {
			read.Insert(other.DependsOn...)
		}
	}
	return sets.List(read)
}

func (s stepPlanner) rowsOf(ids ...v1alpha1.NodeID) []v1alpha1.ComposedResource {
	return slices.DeleteFunc(slices.Clone(s.rows), func(row v1alpha1.ComposedResource) bool { return !slices.Contains(ids, v1alpha1.NodeID(row.ID)) })
}

func (s stepPlanner) leaveOut(node *NodePlan) {
	node.Outcome = Ignored
	s.evaluation.LeaveOut(node.ID)
}

// assume lets the steps read an input whether it is ready or not: a database with a replica too few still needs its backup.
func (s stepPlanner) assume(node *NodePlan) {
	rows := s.rowsOf(node.ID)
	if len(rows) > 0 && !slices.ContainsFunc(rows, func(row v1alpha1.ComposedResource) bool { return row.State != v1alpha1.StateIgnored }) {
		s.leaveOut(node)
		return
	}
	var objects []*unstructured.Unstructured
	for _, row := range rows {
		if object := s.objectOf(row); object != nil {
			objects = append(objects, object)
		}
	}
	isEmptyList := len(rows) == 1 && rows[0].Name == "" && rows[0].State == v1alpha1.StateReady
	if !isEmptyList && len(objects) < max(len(rows), 1) {
		node.Outcome = Pending
		return
	}
	node.Outcome, node.Ready = Desired, true
	s.evaluation.AssumeReady(node.ID, objects)
}

// objectOf is nil if the row has no child. A run that was cleaned up still has its name.
func (s stepPlanner) objectOf(row v1alpha1.ComposedResource) *unstructured.Unstructured {
	if live := s.observed[row.Key()]; live != nil || row.RunResult == "" {
		return live
	}
	return ranAs(row)
}

func (s stepPlanner) visitStep(node *NodePlan) {
	own := slices.DeleteFunc(s.rowsOf(node.ID), func(row v1alpha1.ComposedResource) bool { return row.Name == "" })
	isUnwritten := func(row v1alpha1.ComposedResource) bool { return row.UID == "" && s.observed[row.Key()] == nil }
	if len(own) > 0 && !slices.ContainsFunc(own, isUnwritten) {
		s.follow(node, own)
		return
	}
	omission := stepOmission{planned: s, step: node, inputs: s.readBy(node)}
	if len(own) == 0 && !s.input.DryRun && omission.isByPolicy() {
		node.Outcome = Ignored
		return
	}
	s.visit(node)
	if !s.input.DryRun && !s.input.FromFiles {
		omission.judge()
	}
}

// follow only asks whether a step's children are ready. Rendering them again could fail, or name others.
func (s stepPlanner) follow(node *NodePlan, rows []v1alpha1.ComposedResource) {
	for _, row := range rows {
		live := s.objectOf(row)
		if live == nil {
			node.Children = nil
			node.decide(fmt.Errorf("its %s was deleted before it had finished", row.Kind))
			return
		}
		node.Children = append(node.Children, Child{Key: row.Key(), Object: live, Observed: live, Run: Run{Hash: stepRun, CleanedUp: s.observed[row.Key()] == nil}})
	}
	node.Outcome = Desired
	s.observe(node)
}

// hasFailedStep says whether the data of an instance has to stay, since its last backup may be missing.
func hasFailedStep(instance *unstructured.Unstructured) bool {
	phase, _, _ := unstructured.NestedString(instance.Object, "status", "composition", "beforeDeletion", "phase")
	return phase == string(v1alpha1.BeforeDeletionFailed)
}
