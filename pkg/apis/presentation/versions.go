package presentation

import (
	"encoding/json"
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Versions is what a cluster needs to serve the earlier versions of an API. It travels with the current version, so that one read
// gets all of one revision.
type Versions struct {
	// Source is the part of the blueprint that conversions are compiled from.
	Source *krop.Schema `json:"source"`
	// Previous have no schema of the status, which is that of the current version.
	Previous []apiextensionsv1.CustomResourceDefinitionVersion `json:"previous,omitempty"`
}

// versionsOf leaves out the blueprint's status, whose expressions are about the provider's resources.
func versionsOf(crd *apiextensionsv1.CustomResourceDefinition, source *krop.Schema) *Versions {
	if source == nil || len(crd.Spec.Versions) < 2 {
		return nil
	}
	previous := crd.DeepCopy().Spec.Versions[1:]
	for _, version := range previous {
		delete(version.Schema.OpenAPIV3Schema.Properties, "status")
	}
	var kept *krop.KeptSchema
	if source.Kept != nil && len(source.Kept.Fields) > 0 { // conversions may name them
		kept = &krop.KeptSchema{Fields: source.Kept.Fields}
	}
	return &Versions{Previous: previous, Source: &krop.Schema{
		Group: source.Group, APIVersion: source.APIVersion, Kind: source.Kind, Plural: source.Plural, Scope: source.Scope,
		Spec: source.Spec, Types: source.Types, PreviousVersions: source.PreviousVersions, Kept: kept,
	}}
}

// VersionsIn returns nil if the schema names no earlier versions.
func VersionsIn(root *apiextensionsv1.JSONSchemaProps) (*Versions, error) {
	var embedded example
	if root.Example != nil {
		if err := json.Unmarshal(root.Example.Raw, &embedded); err != nil {
			return nil, fmt.Errorf("earlier versions: %w", err)
		}
	}
	return embedded.Versions, nil
}

// EmbedSource puts only the source of conversions into a schema.
func EmbedSource(root *apiextensionsv1.JSONSchemaProps, source *krop.Schema) error {
	raw, err := json.Marshal(example{Versions: &Versions{Source: source}})
	root.Example = &apiextensionsv1.JSON{Raw: raw}
	return err
}
