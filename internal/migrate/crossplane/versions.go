package crossplane

import (
	"errors"
	"fmt"
	"reflect"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	kubeversion "k8s.io/apimachinery/pkg/version"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// previousVersions are the earlier served versions that need no conversion.
func (b *builder) previousVersions(currentTypes map[string]tree) (all []v1alpha1.PreviousVersion, err error) {
	d, current := b.definition, b.version()
	for i, other := range d.Spec.Versions {
		switch at := fmt.Sprintf("spec.versions[%d]", i); {
		case i == b.versionIndex || !other.Served:
		case kubeversion.CompareKubeAwareVersionStrings(other.Name, current.Name) > 0:
			b.note(d.object, at, "the version "+other.Name+" is not served, since it is later than "+current.Name+": write the Compositions for it")
		case d.Spec.Conversion.Strategy == apiextensionsv1.WebhookConverter,
			!onlyLacksOptional(other.Schema.Root.Properties["spec"], current.Schema.Root.Properties["spec"]):
			b.note(d.object, at, "the version "+other.Name+" is not served, since it differs: add it to spec.schema.previousVersions")
		default:
			previous := v1alpha1.PreviousVersion{APIVersion: other.Name, Deprecated: other.Deprecated}
			fields, types := b.specFields(&other)
			if reflect.DeepEqual(types, currentTypes) {
				types = nil
			}
			err = errors.Join(err, setRaw(&previous.Spec, fields), setRaw(&previous.Types, types))
			all = append(all, previous)
			if other.Deprecated && other.Warning != "" {
				b.note(d.object, at+".deprecationWarning", "clients get krop's own warning, which names "+current.Name+": send this text to your users yourself")
			}
		}
	}
	return all, err
}

// onlyLacksOptional says that two schemas are equal, except for descriptions and for optional fields that only the current one has.
func onlyLacksOptional(earlier, current openAPI) bool {
	if !hasFields(&earlier) && len(earlier.Properties) != len(current.Properties) {
		return false // the earlier version accepts any value for the new fields
	}
	for name, was := range earlier.Properties {
		if is, kept := current.Properties[name]; !kept || !onlyLacksOptional(was, is) {
			return false
		}
	}
	fits := func(was, is *openAPI) bool { return was != nil && is != nil && onlyLacksOptional(*was, *is) }
	if was, is := earlier.Items, current.Items; was != nil && is != nil && fits(was.Schema, is.Schema) {
		earlier.Items = is
	}
	if was, is := earlier.AdditionalProperties, current.AdditionalProperties; was != nil && is != nil && fits(was.Schema, is.Schema) {
		earlier.AdditionalProperties = is
	}
	earlier.Properties, earlier.Description = current.Properties, current.Description
	return reflect.DeepEqual(earlier, current)
}
