package footprint

import (
	"encoding/json"
	"maps"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/engine/kro"
	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

const (
	// What a field takes beside its decoded text: in a used kind for the types of expressions, and in a served API also for validation,
	// pruning and server-side apply. A test compares the estimate with the real heap.
	usedFieldBytes, servedFieldBytes = 1 << 10, 4 << 10
	// servedCopies is how often an API has the decoded text of its schema, in different types.
	servedCopies = 3
	// maxKindSizes is more than the kinds that an installation uses. A forgotten one is measured again.
	maxKindSizes = 4 << 10
)

// kindSizes are by hash. Encoding a large schema takes longer than compiling a blueprint that uses it.
var kindSizes = lru.New(maxKindSizes)

// OfKind is the memory that a kind takes while any compiled blueprint uses it. hash identifies the schema, which may be nil.
func OfKind(hash string, schema *spec.Schema) int64 {
	if schema == nil {
		return 0
	}
	known, _ := kindSizes.Get(hash)
	if size, isKnown := known.(int64); isKnown && hash != "" {
		return size
	}
	text, _ := json.Marshal(schema) // it was JSON before
	size := estimate(text) + int64(crdschema.Fields(schema))*usedFieldBytes
	kindSizes.Add(hash, size)
	return size
}

// OfAPI is the memory that the schemas of a blueprint's own kind take, in all its versions.
func OfAPI(crd *apiextensionsv1.CustomResourceDefinition) (size int64) {
	for _, version := range crd.Spec.Versions {
		root := withoutOwnStatus(*version.Schema.OpenAPIV3Schema)
		text, _ := json.Marshal(root) // the compiler has validated it
		size += estimate(text)*servedCopies + fieldsIn(&root)*servedFieldBytes
	}
	return size
}

// withoutOwnStatus leaves out krop's status fields, whose schemas all APIs share.
func withoutOwnStatus(root apiextensionsv1.JSONSchemaProps) apiextensionsv1.JSONSchemaProps {
	status, exists := root.Properties["status"]
	if !exists {
		return root
	}
	status.Properties = maps.Clone(status.Properties)
	for _, own := range kro.OwnStatusFields() {
		delete(status.Properties, own)
	}
	root.Properties = maps.Clone(root.Properties)
	root.Properties["status"] = status
	return root
}

// fieldsIn is crdschema.Fields for the schema of a definition.
func fieldsIn(of *apiextensionsv1.JSONSchemaProps) int64 {
	count := int64(1)
	for _, below := range of.Properties {
		count += fieldsIn(&below)
	}
	if of.Items != nil && of.Items.Schema != nil {
		count += fieldsIn(of.Items.Schema)
	}
	if of.AdditionalProperties != nil && of.AdditionalProperties.Schema != nil {
		count += fieldsIn(of.AdditionalProperties.Schema)
	}
	for _, several := range [][]apiextensionsv1.JSONSchemaProps{of.AllOf, of.AnyOf, of.OneOf} {
		for i := range several {
			count += fieldsIn(&several[i])
		}
	}
	return count
}
