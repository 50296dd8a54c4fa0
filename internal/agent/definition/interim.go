package definition

import (
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/internal/agent/conversion"
)

// Interim returns a definition with the installed versions, or only the current one if installed is nil. A single version follows the
// served schema. Several stay as they are, since their conversions were made for them.
func Interim(installed, served *apiextensionsv1.CustomResourceDefinition) *apiextensionsv1.CustomResourceDefinition {
	interim := served.DeepCopy()
	versions := interim.Spec.Versions[:1]
	if installed != nil {
		versions = slices.DeleteFunc(installed.DeepCopy().Spec.Versions, named(conversion.ProbeVersion))
	}
	if at := slices.IndexFunc(interim.Spec.Versions, named(versions[0].Name)); len(versions) == 1 && at >= 0 {
		versions[0] = interim.Spec.Versions[at]
		versions[0].Served, versions[0].Storage, versions[0].Schema.OpenAPIV3Schema.Example = true, true, nil
	}
	interim.Spec.Versions, interim.Spec.Conversion = versions, nil
	return interim
}

// WithProbe adds conversion.ProbeVersion to the definition.
func WithProbe(crd *apiextensionsv1.CustomResourceDefinition) *apiextensionsv1.CustomResourceDefinition {
	crd.Spec.Conversion = &apiextensionsv1.CustomResourceConversion{Strategy: apiextensionsv1.WebhookConverter}
	crd.Spec.Versions = append(crd.Spec.Versions, apiextensionsv1.CustomResourceDefinitionVersion{
		Name: conversion.ProbeVersion, Served: true,
		Schema: &apiextensionsv1.CustomResourceValidation{OpenAPIV3Schema: &apiextensionsv1.JSONSchemaProps{
			Type: "object", Description: "krop's agent reads this version to test its conversion webhook.",
		}},
	})
	return crd
}
