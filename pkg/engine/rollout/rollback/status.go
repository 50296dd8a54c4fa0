package rollback

import (
	"encoding/json"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// keptStatus are the fields of the status that target doesn't compute, sorted. Their expressions don't stay: those may read resources
// that are gone, or be the reason for the rollback.
func keptStatus(current, target *v1alpha1.Schema) (kept []v1alpha1.KeptStatusField) {
	paths := statusLeaves(current)
	for _, each := range slices.Concat(keptOf(current).Status, keptOf(target).Status) {
		paths = append(paths, each.Path)
	}
	slices.SortFunc(paths, slices.Compare)
	computed := append(statusLeaves(target), []string{"conditions"}) // every kind has these
	for _, path := range slices.CompactFunc(paths, slices.Equal) {
		if !slices.ContainsFunc(computed, func(other []string) bool { return slices.Equal(path, other) }) {
			kept = append(kept, v1alpha1.KeptStatusField{Path: path})
		}
	}
	return kept
}

// leavesOf returns the paths of the expressions in a part of the status.
func leavesOf(raw json.RawMessage, at []string) (paths [][]string) {
	var fields map[string]json.RawMessage
	var elements []json.RawMessage
	switch {
	case json.Unmarshal(raw, &fields) == nil:
		for name, below := range fields {
			paths = append(paths, leavesOf(below, append(slices.Clip(at), name))...)
		}
	case json.Unmarshal(raw, &elements) == nil:
		for _, element := range elements {
			paths = append(paths, leavesOf(element, at)...)
		}
	case len(at) > 0:
		paths = append(paths, at)
	}
	return paths
}

// withoutUsesOf returns the schema without the columns, selectable fields and scale that need a value in one of the fields.
func withoutUsesOf(unset []v1alpha1.KeptStatusField, schema *v1alpha1.Schema) v1alpha1.Schema {
	isUnset := func(jsonPath string) bool {
		jsonPath, _, _ = strings.Cut(jsonPath, "[")
		return slices.ContainsFunc(unset, func(each v1alpha1.KeptStatusField) bool {
			return strings.HasPrefix(jsonPath+".", ".status."+strings.Join(each.Path, ".")+".")
		})
	}
	next := *schema.DeepCopy()
	next.AdditionalPrinterColumns = slices.DeleteFunc(next.AdditionalPrinterColumns, func(c apiextensionsv1.CustomResourceColumnDefinition) bool {
		return isUnset(c.JSONPath)
	})
	next.SelectableFields = slices.DeleteFunc(next.SelectableFields, func(f apiextensionsv1.SelectableField) bool { return isUnset(f.JSONPath) })
	switch scale := next.Scale; {
	case scale == nil:
	case isUnset(scale.StatusReplicasPath):
		next.Scale = nil
	case isUnset(ptr.Deref(scale.LabelSelectorPath, "")):
		scale.LabelSelectorPath = nil
	}
	return next
}
