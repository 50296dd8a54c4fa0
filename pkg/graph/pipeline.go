package graph

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// ofPipeline begins the message of an instance whose pipeline has failed. Without produced resources, no row has a reason.
var ofPipeline = regexp.MustCompile(`^(step ".*?"|pipeline): `)

// title is the node's resource, and the key of a produced child.
func (n Node) title() string {
	if n.Key == "" {
		return n.ResourceID
	}
	return n.ResourceID + "[" + n.Key + "]"
}

// blamesPipeline says whether the node's state is only that of the pipeline. All produced nodes have the same then.
func (n Node) blamesPipeline() bool {
	return n.Reason == v1alpha1.ReasonFunctionUnavailable || n.Reason == v1alpha1.ReasonPipelineFailed
}

// isMissing says whether a produced child waits for the pipeline to be written. krop removes the UID from the row of a child that is gone.
func isMissing(row v1alpha1.ComposedResource) bool {
	return row.Name != "" && row.UID == "" && row.RunResult == "" && Node{Reason: row.Reason}.blamesPipeline()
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

const childrenStay = "The children stay as they are"

func advisePipeline(instance Instance, reason string) *Advice {
	switch reason {
	case v1alpha1.ReasonFunctionUnavailable:
		return &Advice{Text: childrenStay + ", and krop tries again by itself. If it stays so, tell the provider."}
	case v1alpha1.ReasonPipelineFailed:
		return &Advice{Text: childrenStay + ". Send this message to the provider, unless it names a value that you can correct:", Command: instance.edit()}
	default:
		return &Advice{Text: "krop tries again by itself. Send this message to the provider, unless it names a value that you can correct."}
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
