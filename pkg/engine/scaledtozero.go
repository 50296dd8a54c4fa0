package engine

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// A workload without Pods is ready with any template. A rollout has to know that, or it would take a wrong image for tested.

// reportScaledToZero gives the row of such a child its reason. A template that turns off one workload among others is no such case: that
// workload may never run.
func (p *Plan) reportScaledToZero(row *v1alpha1.ComposedResource, node *NodePlan, child Child) {
	if row.State != v1alpha1.StateReady || row.Reason != "" || !hasZeroReplicas(child.Observed) {
		return
	}
	if isTurnedOff := hasZeroReplicas(node.WithExternal(child.Object, nil)); !isTurnedOff || !p.runsPods() {
		row.Reason = v1alpha1.ReasonScaledToZero
	}
}

func hasZeroReplicas(object *unstructured.Unstructured) bool {
	replicas, isSet, _ := unstructured.NestedFieldNoCopy(object.Object, "spec", "replicas")
	count, isNumber := number(replicas)
	return isSet && isNumber && count == 0 && readiness.IsWorkload(object.GroupVersionKind().GroupKind())
}

// runsPods says whether a child is a workload whose Pods are to run all the time.
func (p *Plan) runsPods() bool {
	return slices.ContainsFunc(p.Nodes, func(node NodePlan) bool {
		return node.GVK.Group == "apps" && slices.ContainsFunc(node.Children, func(c Child) bool { return !hasZeroReplicas(c.Object) })
	})
}
