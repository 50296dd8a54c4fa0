package definition

import (
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
)

// SeparateVersions makes the last version differ from the first in its schema and in its selectable fields, and takes nothing away.
// An API server merges what all versions have in common, and rejects the result if that is only one of the two.
func SeparateVersions(crd *apiextensionsv1.CustomResourceDefinition) {
	first, last := &crd.Spec.Versions[0], &crd.Spec.Versions[len(crd.Spec.Versions)-1]
	if first == last {
		return
	}
	last.Schema.OpenAPIV3Schema.Title = crd.Spec.Names.Kind + " " + last.Name
	switch fields := last.SelectableFields; {
	case !slices.Equal(fields, first.SelectableFields):
	case len(fields) != 1:
		slices.Reverse(fields)
	case fields[0].JSONPath == ".status.state":
		last.SelectableFields = append(last.SelectableFields, apiextensionsv1.SelectableField{JSONPath: ".status.blockedBy"})
	default:
		last.SelectableFields = append(last.SelectableFields, apiextensionsv1.SelectableField{JSONPath: ".status.state"})
	}
}
