package reservation

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// configOf is External.Config.
func configOf(managed *unstructured.Unstructured) string {
	config := cmp.Or(text(managed.Object, "spec", "providerConfigRef", "name"), "default")
	if managed.GetNamespace() != "" && text(managed.Object, "spec", "providerConfigRef", "kind") == "ProviderConfig" {
		config = managed.GetNamespace() + "/" + config
	}
	return config
}

func externalName(managed *unstructured.Unstructured) string {
	return text(managed.Object, "metadata", "annotations", v1alpha1.AnnotationExternalName)
}

// text is empty unless the field is a string.
func text(object map[string]any, path ...string) string {
	value, _, _ := unstructured.NestedString(object, path...)
	return value
}

func parametersOf(managed *unstructured.Unstructured) map[string]any {
	spec, _ := managed.Object["spec"].(map[string]any)
	parameters, _ := spec["forProvider"].(map[string]any)
	return parameters
}

func parentsOf(managed *unstructured.Unstructured, parents []string) map[string]parent {
	location, parameters := map[string]parent{}, parametersOf(managed)
	for field := range parameters {
		field = strings.TrimSuffix(strings.TrimSuffix(field, "Selector"), "Ref")
		if !slices.Contains(parents, strings.TrimSuffix(strings.TrimSuffix(field, "Name"), "Id")) {
			continue
		}
		if found := parentOf(managed, field); found != (parent{}) {
			location[field] = found
		}
	}
	return location
}

func parentOf(managed *unstructured.Unstructured, field string) parent {
	parameters := parametersOf(managed)
	found := parent{Value: text(parameters, field)}
	if name := text(parameters, field+"Ref", "name"); name != "" {
		found.Reference = cmp.Or(text(parameters, field+"Ref", "namespace"), managed.GetNamespace()) + "/" + name
	}
	if selector, has := parameters[field+"Selector"].(map[string]any); has {
		matched, _, _ := unstructured.NestedStringMap(selector, "matchLabels")
		found.Selector = cmp.Or(text(selector, "namespace"), managed.GetNamespace()) + "/" + labels.Set(matched).String()
		if selector["matchControllerRef"] == true {
			found.Selector += "/" + ownerOf(managed).String()
		}
	}
	return found
}

func policiesOf(managed *unstructured.Unstructured) sets.Set[string] {
	policies, _, _ := unstructured.NestedStringSlice(managed.Object, "spec", "managementPolicies")
	return sets.New(policies...)
}

// onlyObserves is false for an empty list of policies, which is a pause.
func onlyObserves(managed *unstructured.Unstructured) bool {
	policies := policiesOf(managed)
	return policies.Has("Observe") && !policies.HasAny("*", "Create", "Update", "Delete")
}

// deletesExternal says whether the external object goes with the managed resource.
func deletesExternal(managed *unstructured.Unstructured) bool {
	if policies := policiesOf(managed); len(policies) > 0 && !policies.Has("*") {
		return policies.Has("Delete")
	}
	return text(managed.Object, "spec", "deletionPolicy") != "Orphan"
}
