package plane

import (
	"go.opendefense.cloud/krop/pkg/concurrent/sizedcache"
)

// maxCachedFields is how many fields the cached schemas may have together, over all planes: at about a kilobyte each,
// some 200 MiB. A provider with giant kinds takes the place of others' then, and no memory.
const maxCachedFields = 200_000

// schemaCache has the schemas that were used last, bounded by the number of their fields.
type schemaCache = sizedcache.Cache[documentKind, *hashedSchema]

func newSchemaCache(most int) *schemaCache {
	return sizedcache.New[documentKind](most, func(schema *hashedSchema) int { return schema.fields })
}
