package compose

import (
	"fmt"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/nameguard"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/events"
)

// limitConsents narrows a provider's consent to the outside names that the next writes set, and has the rows stored before those.
func (ap *applier) limitConsents(next []attempt) {
	for _, a := range next {
		row := ap.inventory.row(a.child.Key)
		if row == nil || row.RequestedNames != fate.AnyNames {
			continue
		}
		if rename := nameguard.RenameOf(a.node, a.child, ap.inventory.child(a.child.Key).live); rename != nil {
			fate.RequestNames(row, rename.Hash)
			ap.inventory.unstored = true
			// The consumer has not asked for it, and so has got no warning.
			ap.scope.composer.record(ap.scope.request, events.Event{
				Warning: true, Reason: v1alpha1.ReasonDataNameChanged,
				Message: fmt.Sprintf("%s: the provider's revision changes %s. %s", pass.Describe(a.node, a.child.Key), rename, rename.Consequence()),
			})
		}
	}
}
