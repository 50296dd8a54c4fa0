package compose

import (
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
)

// maxStatefulSetName leaves room for a hash in a label of its Pods. Kubernetes accepts a longer name, and then rejects these Pods.
const maxStatefulSetName = 52

// checkNameLengths rejects new children that could never run. One that the instance has had stays its own.
func (p *preflight) checkNameLengths(plan *engine.Plan) (findings []rejection.Finding) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if !p.scope.mode.isWrite || node.GVK.GroupKind() != workloads.StatefulSet {
			continue
		}
		for _, child := range node.Children {
			isOfChild := func(row v1alpha1.ComposedResource) bool { return row.Key() == child.Key }
			if len(child.Key.Name) <= maxStatefulSetName || p.inventory.child(child.Key).live != nil || slices.ContainsFunc(p.inventory.stored, isOfChild) {
				continue
			}
			tooLong := field.Invalid(field.NewPath("metadata", "name"), child.Key.Name,
				fmt.Sprintf("must be no more than %d characters, or the StatefulSet can't create Pods", maxStatefulSetName))
			findings = append(findings, rejection.Finding{
				Node: node, Key: child.Key, Err: apierrors.NewInvalid(node.GVK.GroupKind(), child.Key.Name, field.ErrorList{tooLong}),
				Advice: fmt.Sprintf("Shorten the name that you have chosen by %d", len(child.Key.Name)-maxStatefulSetName),
			})
		}
	}
	return findings
}
