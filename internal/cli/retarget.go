package cli

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// moveToHost makes the blueprints of kro put their resources into isolated namespaces on the host, and compiles them again. Instances of
// other blueprints stay in the consumer's workspace, where krop serves them.
func (in *inputs) moveToHost() (warnings []problem, err error) {
	for _, b := range in.blueprints {
		spec, isObject := b.Object.Object["spec"].(map[string]any)
		if !b.fromKro || !isObject {
			continue
		}
		spec["defaultTarget"] = string(v1alpha1.TargetHost)
		if spec["hosts"] == nil {
			spec["hosts"] = map[string]any{"namespaces": string(v1alpha1.NamespacesIsolated)}
		}
		resources, _ := spec["resources"].([]any)
		for i, resource := range resources {
			if fields, isObject := resource.(map[string]any); isObject && fields["target"] == nil {
				warnings = append(warnings, in.retarget(b, fields, fmt.Sprintf("spec.resources[%d]", i))...)
			}
		}
	}
	return warnings, in.compile()
}

// retarget keeps a resource off the host if it can't be there, and warns of those that may not belong there.
func (in *inputs) retarget(b *blueprint, resource map[string]any, at string) []problem {
	template, _ := resource["template"].(map[string]any)
	reference, isRead := resource["externalRef"].(map[string]any)
	if isRead {
		template = reference
	}
	object := &unstructured.Unstructured{Object: template}
	switch {
	case slices.ContainsFunc(in.blueprints, func(other *blueprint) bool { return other.defines() == object.GroupVersionKind().GroupKind() }):
		resource["target"] = string(v1alpha1.TargetConsumer)
	case b.isSchema:
	case isRead:
		return []problem{b.warning(at+".externalRef", "this is read on the host: if consumers supply it, set target: consumer")}
	}
	return nil
}
