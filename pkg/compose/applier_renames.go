package compose

import (
	"go.opendefense.cloud/krop/internal/composing/nameguard"
	"go.opendefense.cloud/krop/internal/deletion/fate"
)

// limitConsents narrows a provider's consent to the outside names that the next writes set, and has the rows stored before those.
func (ap *applier) limitConsents(next []attempt) {
	for _, a := range next {
		row := ap.inventory.row(a.child.Key)
		if row == nil || row.RequestedNames != fate.AnyNames {
			continue
		}
		if rename := nameguard.RenameOf(ap.scope.request.Program, a.node, a.child, ap.inventory.child(a.child.Key).live); rename != nil {
			fate.RequestNames(row, rename.Hash)
			ap.inventory.unstored = true
		}
	}
}
