package cli

import (
	"cmp"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/manifest"
	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/kro"
)

const kroVersion = "kro.run/v1alpha1"

// clusterMetadata ties an object to the cluster that it was read from. Elsewhere, nobody would remove its finalizers.
var clusterMetadata = []string{
	"uid", "resourceVersion", "generation", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "selfLink",
	"managedFields", "finalizers", "ownerReferences",
}

// convertFromKro makes a blueprint of kro one of krop, and says whether it was one.
func convertFromKro(object *unstructured.Unstructured) bool {
	if !isBlueprint(object) || object.GetAPIVersion() != kroVersion {
		return false
	}
	object.SetAPIVersion(v1alpha1.GroupVersion.String())
	// A status that no server has written is probably the schema's, with the wrong indentation. Validation reports its fields.
	if status, _ := object.Object["status"].(map[string]any); object.GetUID() != "" || status["topologicalOrder"] != nil {
		delete(object.Object, "status")
	}
	for _, name := range clusterMetadata {
		unstructured.RemoveNestedField(object.Object, "metadata", name)
	}
	unstructured.RemoveNestedField(object.Object, "metadata", "annotations", corev1.LastAppliedConfigAnnotation)
	return true
}

// translated is the document of a file. The warnings are for a blueprint of kro.
func translated(read *manifest.Document) *document {
	d := &document{Document: read, fromKro: convertFromKro(read.Object)}
	if spec, isObject := read.Object.Object["spec"].(map[string]any); d.fromKro && isObject {
		d.leftOut = kro.Translate(spec)
	}
	return d
}

// usedKind is the kind of one of a blueprint's resources.
type usedKind struct {
	gvk    schema.GroupVersionKind
	target v1alpha1.Target
	field  string
}

// usedKinds also works for a blueprint that is not valid.
func (b *blueprint) usedKinds() (used []usedKind) {
	resources, _, _ := unstructured.NestedSlice(b.Object.Object, "spec", "resources")
	standard, _, _ := unstructured.NestedString(b.Object.Object, "spec", "defaultTarget")
	for i, resource := range resources {
		fields, _ := resource.(map[string]any)
		target, _ := fields["target"].(string)
		for _, name := range []string{"template", "externalRef", "produced"} {
			body, _ := fields[name].(map[string]any)
			if gvk := (&unstructured.Unstructured{Object: body}).GroupVersionKind(); gvk.Kind != "" {
				used = append(used, usedKind{gvk, cmp.Or(v1alpha1.Target(target), v1alpha1.Target(standard), v1alpha1.TargetConsumer), fmt.Sprintf("spec.resources[%d].%s.kind", i, name)})
			}
		}
	}
	return used
}

// unservedKinds are only warnings, since a workspace may have bound an API of the same name.
func (b *blueprint) unservedKinds() (warnings []problem) {
	for _, used := range b.usedKinds() {
		if used.target != v1alpha1.TargetHost && builtin.NeedsCluster(used.gvk) {
			warnings = append(warnings, b.warning(used.field, fmt.Sprintf(
				"a workspace does not serve %s by itself: give this resource, and those that it needs, target: host", used.gvk.GroupKind())))
		}
	}
	return warnings
}

// decisions are what is left to do after a blueprint was converted. A kind that no file defines is no error here.
func (in *inputs) decisions(b *blueprint) []problem {
	found := in.problemsOf(b)
	for _, part := range b.leftOut {
		found = append(found, b.warning(part.Field, part.Message))
	}
	for _, used := range b.usedKinds() {
		if _, err := in.kinds.Resolve(used.target, used.gvk); err != nil {
			found = slices.DeleteFunc(found, func(p problem) bool { return p.Field == used.field })
			found = append(found, b.warning(used.field, fmt.Sprintf("this resource is not checked: give the file that defines %s by --schemas", used.gvk.GroupKind())))
		}
		if used.target == v1alpha1.TargetConsumer && !builtin.IsBuiltIn(used.gvk) && in.blueprintFor(used.gvk) == nil {
			found = append(found, b.warning(used.field, fmt.Sprintf(
				"a consumer's workspace only serves %s by an APIBinding: bind it there and in your workspace, or set target to host or provider", used.gvk.GroupKind())))
		}
	}
	if b.defines().Group == engine.DefaultGroup {
		found = append(found, b.warning("spec.schema.group", "the API is in the group kro.run, which can't be changed later: keep it for existing files, or set your own"))
	}
	slices.SortStableFunc(found, func(a, b problem) int { return cmp.Compare(a.Line, b.Line) })
	return found
}
