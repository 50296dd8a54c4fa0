// Package presentation carries the parts of a CustomResourceDefinition that OpenAPI and discovery lack, such as printer columns, from krop
// to consumers. These can read neither the definition nor its APIResourceSchema.
//
// kcp drops unknown extensions of a schema, and kubectl explain prints descriptions and externalDocs. So they travel in the example of
// the kind's schema, which may have any content.
package presentation

import (
	"encoding/json"
	"fmt"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

type example struct {
	Version  parts     `json:"x-krop-presentation"`
	Versions *Versions `json:"x-krop-versions,omitempty"`
}

type parts struct {
	Columns          []apiextensionsv1.CustomResourceColumnDefinition `json:"additionalPrinterColumns,omitempty"`
	Subresources     *apiextensionsv1.CustomResourceSubresources      `json:"subresources,omitempty"`
	SelectableFields []apiextensionsv1.SelectableField                `json:"selectableFields,omitempty"`
}

// Embed returns a copy of the definition in which the schema of each version has these parts. The first also has Versions.
func Embed(crd *apiextensionsv1.CustomResourceDefinition, source *krop.Schema) (*apiextensionsv1.CustomResourceDefinition, error) {
	crd = crd.DeepCopy()
	for i, version := range crd.Spec.Versions {
		if version.Schema == nil || version.Schema.OpenAPIV3Schema == nil {
			continue
		}
		embedded := example{Version: parts{version.AdditionalPrinterColumns, version.Subresources, version.SelectableFields}}
		if i == 0 {
			embedded.Versions = versionsOf(crd, source)
		}
		raw, err := json.Marshal(embedded)
		if err != nil {
			return nil, fmt.Errorf("printer columns of %s: %w", crd.Name, err)
		}
		version.Schema.OpenAPIV3Schema.Example = &apiextensionsv1.JSON{Raw: raw}
	}
	return crd, nil
}

// Extract moves what Embed has put into the schema back to the version. Without it, the version stays as it is.
func Extract(version *apiextensionsv1.CustomResourceDefinitionVersion) error {
	root := version.Schema.OpenAPIV3Schema
	if root.Example == nil {
		return nil
	}
	var embedded example
	if err := json.Unmarshal(root.Example.Raw, &embedded); err != nil {
		return fmt.Errorf("printer columns: %w", err)
	}
	root.Example = nil
	version.AdditionalPrinterColumns, version.SelectableFields = embedded.Version.Columns, embedded.Version.SelectableFields
	if embedded.Version.Subresources != nil {
		version.Subresources = embedded.Version.Subresources
	}
	return nil
}
