package definition

import (
	"fmt"
	"maps"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/internal/agent/conversion"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/presentation"
)

// addVersions adds the earlier versions to a definition of the current one. If they need a webhook, its address is left open.
func addVersions(crd *apiextensionsv1.CustomResourceDefinition, versions *presentation.Versions) error {
	if err := conversion.Check(versions.Source); err != nil {
		return err
	}
	current := crd.Spec.Versions[0].Schema.OpenAPIV3Schema
	differs := slices.ContainsFunc(versions.Source.PreviousVersions, func(previous krop.PreviousVersion) bool { return previous.Conversion != nil })
	for _, previous := range versions.Previous {
		if previous.Schema == nil || previous.Schema.OpenAPIV3Schema == nil || previous.Schema.OpenAPIV3Schema.Properties == nil {
			return fmt.Errorf("version %s has no schema", previous.Name)
		}
		fields := previous.Schema.OpenAPIV3Schema.Properties
		fields["status"] = current.Properties["status"]
		differs = differs || !sameFields(fields["spec"], current.Properties["spec"])
	}
	if differs {
		if err := presentation.EmbedSource(current, versions.Source); err != nil {
			return err
		}
		crd.Spec.Conversion = &apiextensionsv1.CustomResourceConversion{Strategy: apiextensionsv1.WebhookConverter}
	}
	crd.Spec.Versions = append(crd.Spec.Versions, versions.Previous...)
	return nil
}

// sameFields says whether neither schema prunes what the other keeps.
func sameFields(a, b apiextensionsv1.JSONSchemaProps) bool {
	return a.Type == b.Type && ptr.Equal(a.XPreserveUnknownFields, b.XPreserveUnknownFields) &&
		maps.EqualFunc(a.Properties, b.Properties, sameFields) && slices.EqualFunc(elementsOf(a), elementsOf(b), sameFields)
}

func elementsOf(in apiextensionsv1.JSONSchemaProps) []apiextensionsv1.JSONSchemaProps {
	switch {
	case in.Items != nil && in.Items.Schema != nil:
		return []apiextensionsv1.JSONSchemaProps{*in.Items.Schema}
	case in.AdditionalProperties != nil && in.AdditionalProperties.Schema != nil:
		return []apiextensionsv1.JSONSchemaProps{*in.AdditionalProperties.Schema}
	default:
		return nil
	}
}

// HasVersion says whether a definition has the version, served or not.
func HasVersion(crd *apiextensionsv1.CustomResourceDefinition, name string) bool {
	return slices.ContainsFunc(crd.Spec.Versions, named(name))
}

func named(name string) func(apiextensionsv1.CustomResourceDefinitionVersion) bool {
	return func(version apiextensionsv1.CustomResourceDefinitionVersion) bool { return version.Name == name }
}
