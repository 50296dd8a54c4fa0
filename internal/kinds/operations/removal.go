package operations

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// providerTimeout keeps a shard that hangs from delaying a schedule for long.
const providerTimeout = 5 * time.Second

// checkProvider stops the triggers of a provider who is lost, and deletes the Operation when the rule says so. kcp deletes none of
// krop's kinds with a workspace.
func (p *pass) checkProvider(ctx context.Context) error {
	asking, cancel := context.WithTimeout(ctx, providerTimeout)
	defer cancel()
	p.provider.Check(asking, p.Providers, p.op.provider, p.status.ProviderLostAt)
	if p.status.ProviderLostAt = p.provider.LostAt; p.provider.LostAt == nil {
		return nil
	}
	p.blocked = errors.New("the workspace is being deleted, or no longer uses krop")
	facts := p.provider.Facts(p.GracePeriod)
	if p.current.DeletionTimestamp != nil || !deletion.Decide(facts).Removes() {
		return nil
	}
	return deletion.Run(facts, func() error {
		klog.FromContext(ctx).Info("deleting operation", "reason", facts.Cause)
		return p.operations.DeleteExactly(ctx, v1alpha1.InstanceKey{Cluster: p.op.provider, Name: p.current.Name}, p.current.UID)
	})
}

// finalize deletes all runs and records of a deleted Operation, and then takes krop's finalizer off.
func (p *pass) finalize(ctx context.Context, stored *unstructured.Unstructured) error {
	p.stopFeed()
	if len(p.known) == 0 {
		if err := p.load(ctx); err != nil {
			return err
		}
	}
	if len(p.known) > 0 {
		p.removeRuns(p.byAge(), farewellOf(p.current, deleteObjects))
		p.blocked = fmt.Errorf("it is being deleted, and waits for the objects of its runs. If their plane is gone, set the annotation %s=true", v1alpha1.AnnotationForceDelete)
		return p.report(ctx, stored)
	}
	if err := p.forgetChanges(ctx, func(types.UID) bool { return false }); err != nil {
		return err
	}
	if p.provider.Ending || p.provider.IsOverdue(p.GracePeriod) { // nobody else can reach it any more
		stored.SetFinalizers(nil)
	}
	return p.operations.Finalize(ctx, stored)
}
