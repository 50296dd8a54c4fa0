package reservation_test

import (
	"context"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/registry/orphan"
)

type ledger struct{ *orphan.Ledger }

func (l ledger) Delete(ctx context.Context, spec v1alpha1.OrphanSpec) error {
	return l.Request(ctx, orphan.IDOf(spec))
}

func init() {
	reservation.NewLedger = func() reservation.ProvidersLedger { return ledger{orphan.NewLedger()} }
}
