package compose

import (
	"go.opendefense.cloud/krop/internal/api/redact"
	"go.opendefense.cloud/krop/pkg/engine"
)

// reader reads children into the inventory, and the objects that the instance refers to. It knows which of them are from the cache.
type reader struct {
	scope     *scope
	inventory *inventory

	// references is what the instance refers to, and unreadable why it could not be read.
	references engine.ReadResults
	unreadable map[engine.ReferenceKey]error
	// secrets knows the Secrets of the last plan. It must not be used in parallel.
	secrets *redact.Redactor
	caching caching
}
