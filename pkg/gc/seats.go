package gc

import (
	"context"

	"go.opendefense.cloud/krop/internal/admission/seats"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// withSeats makes the calls of a pass count for its consumer in the shards' budget, which paces those of bulk passes.
func (l *InstanceController) withSeats(ctx context.Context, key v1alpha1.InstanceKey, why trigger) context.Context {
	work := seats.Work{Tenant: key.Cluster, Rank: seats.Write(l.config.Height(key.Export)), Origin: seats.Event}
	if why.bulk {
		work.Origin = seats.Background
	}
	return seats.Begin(ctx, work)
}
