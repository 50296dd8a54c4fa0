package cli

import (
	"cmp"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/client/graph"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var functionResource = v1alpha1.GroupVersion.WithResource("functions")

// explainFunction needs no graph: the condition Ready has the cause.
func explainFunction(function *unstructured.Unstructured) *graph.Explanation {
	ready := readyOf(function)
	if observed, _, _ := unstructured.NestedInt64(function.Object, "status", "observedGeneration"); observed < function.GetGeneration() {
		ready = metav1.Condition{}
	}
	out := &graph.Explanation{Path: []graph.Step{}, Instance: graph.Instance{
		APIVersion: function.GetAPIVersion(), Kind: function.GetKind(), Resource: functionResource.Resource, Name: function.GetName(),
		Ready: cmp.Or(ready.Status, metav1.ConditionUnknown), Message: ready.Message, CreatedAt: new(function.GetCreationTimestamp()),
	}}
	switch {
	case function.GetDeletionTimestamp() != nil:
		out.Instance.Ready, out.Instance.State = metav1.ConditionFalse, v1alpha1.SummaryDeleting
	case ready.Status == metav1.ConditionTrue:
		return out
	case ready.Status == metav1.ConditionFalse:
		out.Advice = adviseFunction(function, ready.Reason)
	}
	out.Path = append(out.Path, graph.Step{Message: cmp.Or(ready.Message, "krop has not looked at it yet")})
	return out
}

func adviseFunction(function *unstructured.Unstructured, reason string) *graph.Advice {
	if reason != v1alpha1.ReasonPodsNotReady {
		return &graph.Advice{Text: "krop tries again by itself. If the message names nothing that you can change, send it to krop's administrator."}
	}
	return &graph.Advice{
		Text:    "If it stays so, check the image, and the arguments, resources and pull Secret in spec.runtime. The host's owner can read the pod's log.",
		Command: "kubectl edit " + kindAndName(function),
	}
}
