package gc

import (
	"context"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget/seats"
)

// withSeats makes the calls of a pass count for its consumer in the shards' budget, in which bulk passes have a fixed share.
func (l *InstanceController) withSeats(ctx context.Context, key v1alpha1.InstanceKey, why trigger) context.Context {
	return seats.Begin(ctx, l.workOf(key, why))
}

func (l *InstanceController) workOf(key v1alpha1.InstanceKey, why trigger) seats.Work {
	work := seats.Work{Tenant: key.Cluster, Rank: seats.Write(l.config.Height(key.Export)), Origin: seats.Event}
	if why.bulk {
		work.Origin = seats.Background
	}
	return work
}
