package packages

import (
	"cmp"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// The functions of this file read objects that no schema has checked yet.

func textAt(fields map[string]any, path ...string) string {
	text, _, _ := unstructured.NestedString(fields, path...)
	return text
}

// objectsAt returns the elements of a list without copying them. One that is no object is nil.
func objectsAt(fields map[string]any, path ...string) (objects []map[string]any) {
	value, _, _ := unstructured.NestedFieldNoCopy(fields, path...)
	elements, _ := value.([]any)
	for _, element := range elements {
		object, _ := element.(map[string]any)
		objects = append(objects, object)
	}
	return objects
}

// stepsOf are those of a blueprint or an Operation.
func stepsOf(object *unstructured.Unstructured) []map[string]any {
	return append(objectsAt(specOf(object), "pipeline", "steps"), objectsAt(specOf(object), "steps")...)
}

// usedKind is a kind that a blueprint or an Operation names below a path.
type usedKind struct {
	schema.GroupKind
	path   string
	isHost bool
}

func kindsUsedBy(object *unstructured.Unstructured) (used []usedKind) {
	spec := specOf(object)
	add := func(path string, typed any, target string) {
		if fields, is := typed.(map[string]any); is {
			of := schema.FromAPIVersionAndKind(textAt(fields, "apiVersion"), textAt(fields, "kind")).GroupKind()
			used = append(used, usedKind{of, path, cmp.Or(target, textAt(spec, "defaultTarget")) == string(v1alpha1.TargetHost)})
		}
	}
	for i, resource := range objectsAt(spec, "resources") {
		for _, body := range []string{"template", "externalRef", "produced"} {
			add(fmt.Sprintf("spec.resources[%d]", i), resource[body], textAt(resource, "target"))
		}
	}
	for _, list := range []string{"reads", "writes"} {
		for i, entry := range objectsAt(spec, list) {
			add(fmt.Sprintf("spec.%s[%d]", list, i), entry, textAt(entry, "target"))
		}
	}
	add("spec.watch", spec["watch"], textAt(spec, "watch", "target"))
	return used
}

// kindDefinedBy is the kind of a CRD or a blueprint.
func kindDefinedBy(object *unstructured.Unstructured) schema.GroupKind {
	spec := specOf(object)
	if object.GetKind() == kindCRD {
		return schema.GroupKind{Group: textAt(spec, "group"), Kind: textAt(spec, "names", "kind")}
	}
	return schema.GroupKind{Group: cmp.Or(textAt(spec, "schema", "group"), engine.DefaultGroup), Kind: textAt(spec, "schema", "kind")}
}

// isFor says whether an object is an Operation for the instances of a blueprint.
func isFor(object, blueprint *unstructured.Unstructured) bool {
	return blueprint.GetKind() == kindBlueprint && textAt(specOf(object), "for", "blueprint") == blueprint.GetName()
}

// needs says whether one object doesn't work without the other.
func needs(object, other *unstructured.Unstructured) bool {
	switch other.GetKind() {
	case kindFunction:
		return slices.ContainsFunc(stepsOf(object), func(step map[string]any) bool { return textAt(step, "function") == other.GetName() })
	case kindBlueprint:
		defined := kindDefinedBy(other)
		return isFor(object, other) || slices.ContainsFunc(kindsUsedBy(object), func(used usedKind) bool { return !used.isHost && used.GroupKind == defined })
	default:
		return false
	}
}
