package kro

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// stepSwitches finds out whether a resource with beforeDeletion can be left out as a side effect while there is data. A switch is a
// resource with includeWhen, or an optional externalRef.
type stepSwitches struct {
	graph       *compiledGraph
	nodes       []engine.Node
	step        *node
	inputs      sets.Set[v1alpha1.NodeID]
	includeWhen map[v1alpha1.NodeID][]string
}

func newStepSwitches(resources []*resource, graph *compiledGraph, nodes []engine.Node, step *resource) stepSwitches {
	s := stepSwitches{
		graph: graph, nodes: nodes, step: graph.nodes[v1alpha1.NodeID(step.ID)],
		inputs: sets.New[v1alpha1.NodeID](), includeWhen: map[v1alpha1.NodeID][]string{},
	}
	for _, r := range resources {
		s.includeWhen[v1alpha1.NodeID(r.ID)] = r.IncludeWhen
	}
	for _, input := range inputsOf(s.step.Node, nodes) {
		s.inputs.Insert(input.ID)
	}
	return s
}

// warning is about the first switch that endangers data; empty if there is none.
func (s stepSwitches) warning() string {
	for _, id := range sets.List(s.withRequired(s.needed()...)) {
		isRepeated := sets.New(s.includeWhen[s.step.ID]...).HasAll(s.includeWhen[id]...)
		var message string
		if !isRepeated {
			message = s.ofIncludeWhen(id)
		}
		if message == "" && s.graph.nodes[id].mayBeAbsent {
			message = s.ofAbsence(id)
		}
		if message != "" {
			return message
		}
	}
	return ""
}

func (s stepSwitches) ofIncludeWhen(off v1alpha1.NodeID) string {
	const advice = "List what it can do without in optional, or repeat that includeWhen here to delete the data without it"
	data, fails := s.without(func(id v1alpha1.NodeID) bool { return s.conditionsOf(id).HasAll(s.includeWhen[off]...) })
	switch {
	case data == "":
		return ""
	case fails:
		return fmt.Sprintf("it fails if resource %q is left out, and the data of %q then stays as an orphan. %s", off, data, advice)
	case s.readsDataToSave():
		return ""
	default:
		return fmt.Sprintf("it is skipped if resource %q is left out, and the data of %q is deleted all the same. Name what it saves in after", off, data)
	}
}

// ofAbsence counts all data if the step reads the object itself, since the children stay when that goes.
func (s stepSwitches) ofAbsence(absent v1alpha1.NodeID) string {
	if slices.Contains(s.step.Dispensable, absent) && !s.iteratesOver(absent) {
		return "" // an includeWhen that asks for the object is the author's choice
	}
	data, fails := s.without(func(id v1alpha1.NodeID) bool { return !s.inputs.Has(absent) && s.withRequired(id).Has(absent) })
	if !fails {
		return ""
	}
	return fmt.Sprintf("it fails if the object of resource %q is absent, and the data of %q then stays as an orphan. "+
		"List what it can do without in optional", absent, data)
}

// without judges an instance that has a child of each resource that is not left out. data is one that its deletion would take.
func (s stepSwitches) without(isLeftOut func(v1alpha1.NodeID) bool) (data v1alpha1.NodeID, fails bool) {
	var resources []fate.StepResource
	for _, n := range s.nodes {
		r := fate.StepResource{Data: stepDataOf(n), IsRead: s.inputs.Has(n.ID), HasChild: !isLeftOut(n.ID), IsKept: n.DeletionPolicy.Keeps()}
		resources = append(resources, r)
		if data == "" && r.IsAtStake() {
			data = n.ID
		}
	}
	return data, fate.OmissionFails(resources)
}

// readsDataToSave is false if the step reads only data that stays, such as the volume that it writes to.
func (s stepSwitches) readsDataToSave() bool {
	return slices.ContainsFunc(s.nodes, func(n engine.Node) bool {
		return s.inputs.Has(n.ID) && stepDataOf(n) == fate.CertainStepData && !n.DeletionPolicy.Keeps()
	})
}

func stepDataOf(n engine.Node) fate.StepData {
	if n.External || n.BeforeDeletion > 0 {
		return fate.NoStepData
	}
	return fate.StepDataOf(n.Declared().Data(), *n.Declared(), len(n.Generated) > 0)
}

// needed adds the optional resources on which it depends whether the step has an object.
func (s stepSwitches) needed() []v1alpha1.NodeID {
	ids := slices.Clone(s.step.required())
	for _, condition := range s.step.include {
		ids = append(ids, condition.optional...)
	}
	for _, a := range s.step.axes {
		ids = append(ids, a.list.optional...)
	}
	return ids
}

func (s stepSwitches) iteratesOver(id v1alpha1.NodeID) bool {
	return slices.ContainsFunc(s.step.axes, func(a axis) bool { return slices.Contains(a.list.optional, id) })
}

// withRequired adds all nodes without which one of these is left out.
func (s stepSwitches) withRequired(ids ...v1alpha1.NodeID) sets.Set[v1alpha1.NodeID] {
	seen := sets.New[v1alpha1.NodeID]()
	for next := slices.Clone(ids); len(next) > 0; next = next[1:] {
		if n := s.graph.nodes[next[0]]; n != nil && !seen.Has(n.ID) {
			seen.Insert(n.ID)
			next = append(next, n.required()...)
		}
	}
	return seen
}

// conditionsOf returns each includeWhen that must hold for a node.
func (s stepSwitches) conditionsOf(id v1alpha1.NodeID) sets.Set[string] {
	conditions := sets.New[string]()
	for required := range s.withRequired(id) {
		conditions.Insert(s.includeWhen[required]...)
	}
	return conditions
}
