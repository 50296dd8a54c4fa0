package graph

import (
	"maps"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// title is the node's resource, and the key of a produced child.
func (n Node) title() string {
	if n.Key == "" {
		return n.ResourceID
	}
	return n.ResourceID + "[" + n.Key + "]"
}

// blamesPipeline says whether the node's state is only that of the pipeline. All produced nodes have the same then.
func (n Node) blamesPipeline() bool {
	return engine.IsPipelineReason(n.Reason)
}

// isMissing says whether a produced child waits for the pipeline to be written. krop removes the UID from the row of a child that is gone.
func isMissing(row v1alpha1.ComposedResource) bool {
	return row.Name != "" && row.UID == "" && engine.WaitsForPipeline(row)
}

func (g *Graph) missing() (names []string) {
	for _, node := range g.Nodes {
		if node.Missing {
			names = append(names, node.describe())
		}
		if node.Graph != nil {
			names = append(names, node.Graph.missing()...)
		}
	}
	return names
}

// step is the node on the way to a cause.
func (n Node) step() Step {
	if n.blamesPipeline() {
		return Step{ResourceID: string(engine.PipelineID), Message: strings.TrimPrefix(n.Message, "pipeline: ")}
	}
	return Step{ResourceID: n.ResourceID, Message: n.sentence()}
}

// advisePipeline does not say of missing children that they stay.
func (c Commands) advisePipeline(g *Graph, reason string) *Advice {
	advice := c.adviseOn(g, reason)
	if len(g.missing()) > 0 {
		advice.Text = strings.Replace(advice.Text, "The children", "Children that exist", 1)
	}
	return advice
}

// stepsOf is nil without a pipeline.
func stepsOf(pipeline *v1alpha1.Pipeline) (steps []PipelineStep) {
	if pipeline == nil {
		return nil
	}
	for _, step := range pipeline.Steps {
		steps = append(steps, PipelineStep{Name: step.Name, Function: step.Function, Conditional: len(step.IncludeWhen) > 0})
	}
	return steps
}

// addPipeline adds a branch with the steps, before those of the resources.
func (t *Table) addPipeline(g *Graph) {
	if len(g.Pipeline) == 0 {
		return
	}
	branch, below := branchOf(len(g.Nodes) == 0)
	t.add(line{cells: [columns]string{columnTree: branch + string(engine.PipelineID)}})
	for i, step := range g.Pipeline {
		branch, _ := branchOf(i == len(g.Pipeline)-1)
		cells := [columns]string{columnTree: below + branch + step.Name, columnObject: "function/" + step.Function}
		if step.Conditional {
			cells[columnMessage] = "conditional"
		}
		t.add(line{cells: cells})
	}
}

// pipelineInputs are the resources that come before a produced one, beside those that its own expressions read.
func pipelineInputs(pipeline *v1alpha1.Pipeline, resource v1alpha1.Resource) []string {
	if pipeline == nil || resource.Produced == nil {
		return nil
	}
	inputs := slices.Concat(pipeline.Reads, resource.Produced.After)
	for _, step := range pipeline.Steps {
		inputs = slices.AppendSeq(slices.AppendSeq(inputs, maps.Values(step.Credentials)), maps.Values(step.RequiredResources))
	}
	slices.Sort(inputs)
	return inputs
}
