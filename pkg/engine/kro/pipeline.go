package kro

import (
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// compiledStep has the includeWhen of a step, and the nodes that these read.
type compiledStep struct {
	name string
	node
}

// StepIncluded implements engine.Evaluation. Like a resource, a step is left out if a condition reads a resource that is.
func (ev *evaluation) StepIncluded(index int) (included bool, err error) {
	step := &ev.graph.steps[index]
	if len(step.include) == 0 {
		return true, nil
	}
	err = ev.step("", func() error {
		excluded, err := ev.excluded(&step.node)
		included = !excluded
		return err
	})
	if failure, failed := errors.AsType[*engine.ExpressionError](err); failed {
		failure.Message = fmt.Sprintf("includeWhen of step %q: %s", step.name, failure.Message)
	}
	return included, err
}

// Available implements engine.Evaluation.
func (ev *evaluation) Available(id v1alpha1.NodeID) error {
	return ev.step(id, func() error { return ev.available(id) })
}

// Answered implements engine.Evaluation.
func (ev *evaluation) Answered(status map[string]any, err error) {
	s := ev.state(engine.PipelineID)
	if s.undecided = err; err == nil {
		s.value = map[string]any{"status": status}
	}
}

// Produced implements engine.Evaluation.
func (ev *evaluation) Produced(id v1alpha1.NodeID, objects []*unstructured.Unstructured, err error) {
	s := ev.state(id)
	s.objects, s.unrendered = objects, err
	for _, object := range objects {
		ev.graph.nodes[id].types.values.withoutNulls(object.Object)
	}
}

// awaitAfter returns nil if all nodes that come before a node are available or left out.
func (ev *evaluation) awaitAfter(n *node) error {
	for _, id := range n.after {
		if ev.state(id).isLeftOut() {
			continue
		}
		if err := ev.available(id); err != nil {
			return err
		}
	}
	for _, id := range n.follows {
		if err := ev.awaitCurrentStatus(id); err != nil {
			return err
		}
	}
	return nil
}
