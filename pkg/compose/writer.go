package compose

import (
	"go.opendefense.cloud/krop/internal/composing/namespacesetup"
)

// writer knows whether a child is up to date, and writes or dry-runs it. Writes run in parallel, so they only read the inventory, and
// return their result in the attempt.
type writer struct {
	scope     *scope
	inventory *inventory
	ownership *ownership

	setup *namespacesetup.Setup
}
