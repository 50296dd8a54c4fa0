package plane

import (
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/internal/concurrent/sizedcache"
)

// maxCachedFields is how many fields the cached schemas may have together, over all planes: at about a kilobyte each,
// some 200 MiB. A provider with giant kinds takes the place of others' then, and no memory.
const maxCachedFields = 200_000

// schemaCache has the schemas that were used last, bounded by the number of their fields.
type schemaCache = sizedcache.Cache[documentKind, *hashedSchema]

func newSchemaCache(most int) *schemaCache {
	return sizedcache.New[documentKind](most, func(schema *hashedSchema) int { return schema.fields })
}

// fieldsOf counts a schema and all in it.
func fieldsOf(schema *spec.Schema) int {
	count := 1
	for name := range schema.Properties {
		below := schema.Properties[name]
		count += fieldsOf(&below)
	}
	if schema.Items != nil && schema.Items.Schema != nil {
		count += fieldsOf(schema.Items.Schema)
	}
	if schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil {
		count += fieldsOf(schema.AdditionalProperties.Schema)
	}
	for _, several := range [][]spec.Schema{schema.AllOf, schema.AnyOf, schema.OneOf} {
		for i := range several {
			count += fieldsOf(&several[i])
		}
	}
	return count
}
