// Package crdschema derives from a CustomResourceDefinition the OpenAPI schema that an API server would publish for it. Blueprints
// are compiled against that where no server has the kind. It also makes up values that fit a schema.
package crdschema

import (
	"fmt"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/controller/openapi/builder"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/cel/openapi/resolver"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// Build returns the components of a version's OpenAPI document, and the name of the kind's among them.
func Build(crd *apiextensionsv1.CustomResourceDefinition, version string) (components map[string]*spec.Schema, name string, _ error) {
	crd = crd.DeepCopy()
	apiextensionsv1.SetDefaults_CustomResourceDefinitionSpec(&crd.Spec)
	document, err := builder.BuildOpenAPIV3(crd, version, builder.Options{})
	if err != nil {
		return nil, "", fmt.Errorf("%s: %w", crd.Name, err)
	}
	gvk := schema.GroupVersionKind{Group: crd.Spec.Group, Version: version, Kind: crd.Spec.Names.Kind}
	for name, component := range document.Components.Schemas {
		var kinds []schema.GroupVersionKind
		if component.Extensions.GetObject("x-kubernetes-group-version-kind", &kinds) == nil && len(kinds) == 1 && kinds[0] == gvk {
			return document.Components.Schemas, name, nil
		}
	}
	return nil, "", fmt.Errorf("%s: there is no schema of %s", crd.Name, gvk)
}

// Resolve returns a component with its references replaced.
func Resolve(components map[string]*spec.Schema, name string) (*spec.Schema, error) {
	return resolver.PopulateRefs(func(ref string) (*spec.Schema, bool) {
		component, has := components[strings.TrimPrefix(ref, "#/components/schemas/")]
		return component, has
	}, name)
}

// Fields counts a resolved schema and all schemas below it.
func Fields(of *spec.Schema) int {
	count := 1
	for _, below := range of.Properties {
		count += Fields(&below)
	}
	if of.Items != nil && of.Items.Schema != nil {
		count += Fields(of.Items.Schema)
	}
	if of.AdditionalProperties != nil && of.AdditionalProperties.Schema != nil {
		count += Fields(of.AdditionalProperties.Schema)
	}
	for _, several := range [][]spec.Schema{of.AllOf, of.AnyOf, of.OneOf} {
		for i := range several {
			count += Fields(&several[i])
		}
	}
	return count
}
