package operations

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// checkProvider stops the triggers of a provider who is lost, and deletes the Operation of one who is gone.
func (p *pass) checkProvider(ctx context.Context) (kinds.Provider, error) {
	provider := p.loop.Provider(ctx, p.status.ProviderLostAt)
	if p.status.ProviderLostAt = provider.LostAt; provider.LostAt != nil {
		p.blocked = errors.New("the workspace is being deleted, or no longer uses krop")
	}
	if provider.IsGone() && p.current.DeletionTimestamp == nil {
		return provider, p.operations.DeleteWithProvider(ctx, p.current, provider)
	}
	return provider, nil
}

// finalize deletes all runs and records of a deleted Operation, and then takes krop's finalizer off.
func (p *pass) finalize(ctx context.Context, provider kinds.Provider) error {
	p.stopFeed()
	if len(p.known) == 0 {
		if err := p.load(ctx); err != nil {
			return err
		}
	}
	if len(p.known) > 0 {
		p.removeRuns(p.byAge(), farewellOf(p.current, deleteObjects))
		p.blocked = fmt.Errorf("it is being deleted, and waits for the objects of its runs. If their plane is gone, set the annotation %s=true", v1alpha1.AnnotationForceDelete)
		return p.report(ctx)
	}
	if err := p.forgetChanges(ctx, func(types.UID) (bool, error) { return false, nil }); err != nil {
		return err
	}
	if err := p.backlog.editWhere(ctx, anyEntry, clearEntry); err != nil {
		return err
	}
	return p.operations.Release(ctx, p.current, provider)
}
