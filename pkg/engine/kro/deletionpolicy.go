package kro

import (
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// kro's spelling of a resource's deletionPolicy: an annotation of the template, and its values.
const (
	policyAnnotation = "kro.run/deletion-policy"
	policyOrphaned   = "Orphaned"
	policyDelete     = "Delete"
)

// takeDeletionPolicy moves kro's annotation from the template into deletionPolicy. Of the two, the one that keeps the child wins.
func (c *compilation) takeDeletionPolicy(r *resource) {
	annotations := annotationsIn(r.object)
	value, isSet := annotations[policyAnnotation]
	delete(annotations, policyAnnotation)
	switch {
	case !isSet, value == policyDelete:
	case value != policyOrphaned && c.stage == Submitted:
		c.reject(field.Invalid(r.path.Child("template", "metadata", "annotations").Key(policyAnnotation), summary(value),
			c.about(r, "", "expected the literal Orphaned or Delete. To let consumers choose, use spec.dataPolicy")))
	case !r.DeletionPolicy.Keeps():
		r.DeletionPolicy = v1alpha1.DeletionOrphan
	}
}

// checkComputedPolicy fails if computed annotations ask to keep a child that would be deleted. They can't set the policy: they may
// come from a consumer, who could then leave objects on the provider's planes.
func (n *node) checkComputedPolicy(object map[string]any) error {
	value, isSet := annotationsIn(object)[policyAnnotation]
	if !isSet || value == "" || value == policyDelete || n.DeletionPolicy.Keeps() {
		return nil
	}
	return &engine.ExpressionError{Node: n.ID, Message: "a computed annotation " + policyAnnotation +
		" does not keep the object: the blueprint must set deletionPolicy: Orphan on this resource"}
}

// annotationsIn returns the object's own map; nil if it has none, or an expression in its place.
func annotationsIn(object map[string]any) map[string]any {
	meta, _ := object["metadata"].(map[string]any)
	annotations, _ := meta["annotations"].(map[string]any)
	return annotations
}
