package compose

import (
	"context"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
)

// readInstalled finds the workloads of the children that are releases, once for each.
func (rd *reader) readInstalled(ctx context.Context) {
	if rd.installed == nil {
		rd.installed = map[v1alpha1.ObjectKey]*readiness.Installed{}
	}
	for key, live := range rd.inventory.observed {
		if knownkinds.ReleaseOf(key.GroupResource) == nil || rd.installed[key] != nil {
			continue
		}
		if installed := rd.scope.composer.Neighbours.Installed(ctx, rd.scope.request.childAt(key), live); installed != nil {
			rd.installed[key] = installed
		}
	}
}
