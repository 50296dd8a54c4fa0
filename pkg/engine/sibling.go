package engine

import (
	"cmp"
	"encoding/json"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// This file finds the kinds that a blueprint can take from its siblings: the other blueprints of its workspace.

// DefinedKind is the kind of a blueprint's instances.
func DefinedKind(blueprint *v1alpha1.ResourceGraphDefinition) schema.GroupKind {
	if blueprint.Spec.Schema == nil {
		return schema.GroupKind{}
	}
	return schema.GroupKind{Group: cmp.Or(blueprint.Spec.Schema.Group, DefaultGroup), Kind: blueprint.Spec.Schema.Kind}
}

// MayDefine says whether a sibling of the blueprint could define a kind.
func MayDefine(blueprint *v1alpha1.ResourceGraphDefinition, kind schema.GroupKind) bool {
	return kind != DefinedKind(blueprint) && fate.IsCustom(kind.Group)
}

// KindsUsedBy returns the kinds that a sibling could provide, by the field that names them, such as spec.resources[0].template.kind. Only
// resources in consumers' workspaces count: on another plane, no object can exist unless the plane serves its kind.
func KindsUsedBy(blueprint *v1alpha1.ResourceGraphDefinition) map[string]schema.GroupVersionKind {
	used := map[string]schema.GroupVersionKind{}
	for i, resource := range Defaulted(blueprint.Spec).Resources {
		if body, gvk := kindOfResource(resource); resource.Target == v1alpha1.TargetConsumer && MayDefine(blueprint, gvk.GroupKind()) {
			used[field.NewPath("spec", "resources").Index(i).Child(body, "kind").String()] = gvk
		}
	}
	return used
}

func kindOfResource(resource v1alpha1.Resource) (body string, gvk schema.GroupVersionKind) {
	switch {
	case resource.ExternalRef != nil:
		return "externalRef", schema.FromAPIVersionAndKind(resource.ExternalRef.APIVersion, resource.ExternalRef.Kind)
	case resource.Produced != nil:
		return "produced", schema.FromAPIVersionAndKind(resource.Produced.APIVersion, resource.Produced.Kind)
	default:
		var template metav1.TypeMeta
		_ = json.Unmarshal(resource.Template.Raw, &template) // the compiler reports a malformed one
		return "template", template.GroupVersionKind()
	}
}
