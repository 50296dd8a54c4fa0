package composite

import (
	"maps"
	"reflect"
	"slices"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// SelectSiblings replaces each matchControllerRef in a JSON value with the labels that mark the instance's children. Functions can't set
// these labels, and a child loses them when it is released. A common owner would do too, but its absence would delete the children.
func (s Source) SelectSiblings(value any) {
	for _, each := range partsOf(part{}, value) {
		v := each.fields
		written, isMap := v["matchLabels"].(map[string]any)
		if matches, _ := v["matchControllerRef"].(bool); !matches || !isMap && v["matchLabels"] != nil {
			continue
		}
		labels := map[string]any{}
		maps.Copy(labels, written)
		labels[v1alpha1.LabelInstanceUID], labels[v1alpha1.LabelConsumerCluster] = string(s.Instance.GetUID()), s.Consumer.String()
		v["matchLabels"] = labels
		delete(v, "matchControllerRef")
	}
}

// part is an object within a JSON value.
type part struct {
	// path has dots between names and indexes. name is the last name in it.
	path, name string
	inList     bool
	fields     map[string]any
}

// partsOf returns the objects of the value at a place, each after those that it contains. They are no copies.
func partsOf(at part, value any) (parts []part) {
	switch v := value.(type) {
	case []any:
		for i, element := range v {
			parts = append(parts, partsOf(part{path: at.path + "." + strconv.Itoa(i), name: at.name, inList: true}, element)...)
		}
	case map[string]any:
		for name, field := range v {
			parts = append(parts, partsOf(part{path: at.path + "." + name, name: name, inList: at.inList}, field)...)
		}
		at.fields = v
		parts = append(parts, at)
	}
	return parts
}

// Composes says whether a kind is one of instances or of Crossplane's composites. Such an object resolves no selector: it passes it on to
// its own children, whose siblings are meant. The schema may be nil.
func Composes(kind *spec.Schema) bool {
	declares := func(path ...string) bool {
		at, has := *kind, false
		for _, name := range path {
			at, has = at.Properties[name]
		}
		return has
	}
	return kind != nil && (declares("status", "composition", "graphRevision") || declares("spec", "crossplane", "resourceRefs") ||
		declares("spec", "compositionRevisionRef"))
}

// WithResolved returns the desired managed resource with the fields that its provider has added to elements of lists, such as resolved
// references. Most of these lists are atomic: an apply would remove the fields, and the provider would add them again.
func WithResolved(desired, live *unstructured.Unstructured) *unstructured.Unstructured {
	out := desired
	for _, name := range []string{"forProvider", "initProvider"} {
		wanted, has, _ := unstructured.NestedFieldNoCopy(desired.Object, "spec", name)
		if !has {
			continue
		}
		present, _, _ := unstructured.NestedFieldNoCopy(live.Object, "spec", name)
		out = out.DeepCopy()
		_ = unstructured.SetNestedField(out.Object, withExtendedLists(wanted, present), "spec", name) // spec is a map
	}
	return out
}

func withExtendedLists(desired, live any) any {
	switch wanted := desired.(type) {
	case map[string]any:
		present, _ := live.(map[string]any)
		out := make(map[string]any, len(wanted))
		for name, value := range wanted {
			out[name] = withExtendedLists(value, present[name])
		}
		return out
	case []any:
		if live != nil && isPartOf(desired, live) {
			return live
		}
	}
	return desired
}

// isPartOf allows that an empty value is absent: providers write their Go types, which omit these.
func isPartOf(desired, live any) bool {
	switch wanted := desired.(type) {
	case map[string]any:
		present, _ := live.(map[string]any)
		for name, value := range wanted {
			if !isPartOf(value, present[name]) {
				return false
			}
		}
		return true
	case []any:
		present, _ := live.([]any)
		return slices.EqualFunc(wanted, present, isPartOf)
	default:
		return desired == live || live == nil && reflect.ValueOf(desired).IsZero()
	}
}
