package handover

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// CheckAnswer fails if the pipeline's answer would leave a running resource for a new one.
func (t *Takeover) CheckAnswer(plan *engine.Plan) error {
	if t.record == nil || plan.Answer == nil {
		return nil
	}
	left := t.unreturned(plan)
	if len(t.waiting) < len(t.record.Objects) {
		left = nil // a leftover doesn't keep a running instance from growing
	}
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if why := t.whyDuplicate(plan, child, left); why != "" {
				return &engine.BadAnswerError{Message: fmt.Sprintf("object %q: %s", child.ProducedKey, why)}
			}
		}
	}
	return nil
}

// whyDuplicate is empty if the child may be written. left are the keys of waiting objects that the answer lacks.
func (t *Takeover) whyDuplicate(plan *engine.Plan, child engine.Child, left []string) string {
	record := t.record
	handed, isHanded := record.Objects[child.ProducedKey]
	waiting, waits := t.waiting[child.ProducedKey]
	has, wants := externalNameOf(t.shown(child)), externalNameOf(child.Object)
	similar := slices.IndexFunc(left, func(key string) bool {
		other := t.waiting[key].Child
		return other.Target == child.Key.Target && other.GroupResource == child.Key.GroupResource
	})
	switch {
	case child.ProducedKey == "":
		return ""
	case waits && waiting.Child != child.Key:
		return fmt.Sprintf("it would be created as %s on the %s plane, but Crossplane's resource of this key is %s on the %s plane",
			pass.ChildName(child.Key), child.Key.Target, pass.ChildName(waiting.Child), waiting.Child.Target)
	case waits && child.Key.Target == v1alpha1.TargetHost && plan.Host != record.Host:
		return fmt.Sprintf("it would be created on %s, but Crossplane's resource is on %s", engine.DescribeHost(plan.Host), engine.DescribeHost(record.Host))
	case handed.Name == child.Key.Name && has != "" && wants != "" && has != wants:
		return fmt.Sprintf("its external name would change from %q to %q, which abandons what Crossplane has created", has, wants)
	case !isHanded && similar >= 0 && !composite.IsDetailsKey(child.ProducedKey):
		return fmt.Sprintf("it would be created, while the pipeline does not return Crossplane's resource %q of the same kind: "+
			"the spec and the keys must be as they were in Crossplane", left[similar])
	default:
		return ""
	}
}

// shown is the existing object of a child; nil if there is none, or if the instance may not have it.
func (t *Takeover) shown(child engine.Child) *unstructured.Unstructured {
	if child.Observed != nil && child.Observed.GetUID() != "" {
		return child.Observed
	}
	return t.waiting[child.ProducedKey].Object
}

// externalNameOf accepts nil.
func externalNameOf(object *unstructured.Unstructured) string {
	if object == nil {
		return ""
	}
	return object.GetAnnotations()[v1alpha1.AnnotationExternalName]
}

// unreturned are the sorted keys of the waiting objects that the plan's answer lacks.
func (t *Takeover) unreturned(plan *engine.Plan) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(t.waiting)), func(key string) bool {
		return plan.Answer.Objects[key].Object != nil || composite.IsDetailsKey(key)
	})
}

// Warnings names the waiting objects that the pipeline does not return.
func (t *Takeover) Warnings(plan *engine.Plan) []string {
	if plan.Answer == nil {
		return nil
	}
	keys := t.unreturned(plan)
	if len(keys) == 0 {
		return nil
	}
	return []string{"krop leaves these resources from Crossplane as they are until the pipeline returns them: " + engine.Truncated(strings.Join(keys, ", "))}
}
