package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// providerPeriod is how often krop asks kcp whether the provider of an Operation is still there.
	providerPeriod = 30 * time.Second
	// providerTimeout keeps a shard that hangs from delaying a schedule for long.
	providerTimeout = 5 * time.Second
)

// providerState is what a session knows of its provider's workspace.
type providerState struct {
	checked time.Time
	// ending says that the workspace was seen being deleted, and hasLeft that it no longer uses krop.
	ending, hasLeft bool
}

// checkProvider stops the triggers of a provider who is lost, and deletes the Operation when the rule says so. kcp deletes none of
// krop's kinds with a workspace.
func (p *pass) checkProvider(ctx context.Context) error {
	known := &p.provider
	if time.Since(known.checked) >= providerPeriod {
		asking, cancel := context.WithTimeout(ctx, providerTimeout)
		defer cancel()
		cluster := logicalcluster.From(p.current)
		known.checked, known.ending = time.Now(), known.ending || p.Providers.IsEnding(asking, cluster)
		known.hasLeft = known.ending || p.Providers.HasLeft(asking, cluster)
	}
	if !known.hasLeft {
		p.status.ProviderLostAt = nil
		return nil
	}
	p.status.ProviderLostAt = cmp.Or(p.status.ProviderLostAt, new(metav1.Now().Rfc3339Copy()))
	p.blocked = errors.New("the workspace is being deleted, or no longer uses krop")
	facts := deletion.Facts{Cause: v1alpha1.CauseProviderAbsent, Data: v1alpha1.DataNone, Expired: p.isOverdue()}
	if known.ending {
		facts.Cause = v1alpha1.CauseProviderDeleted
	}
	if p.current.DeletionTimestamp != nil || !deletion.Decide(facts).Removes() {
		return nil
	}
	return deletion.Run(facts, func() error {
		klog.FromContext(ctx).Info("deleting operation", "reason", facts.Cause)
		return p.operations.DeleteExactly(ctx, v1alpha1.InstanceKey{Cluster: logicalcluster.From(p.current), Name: p.current.Name}, p.current.UID)
	})
}

func (p *pass) isOverdue() bool {
	return p.status.ProviderLostAt != nil && time.Since(p.status.ProviderLostAt.Time) > p.GracePeriod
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
		p.removeRuns(p.byAge(), p.farewell())
		p.blocked = fmt.Errorf("it is being deleted, and waits for the objects of its runs. If their plane is gone, set the annotation %s=true", v1alpha1.AnnotationForceDelete)
		return p.report(ctx, stored)
	}
	if err := p.forgetChanges(ctx, nil); err != nil {
		return err
	}
	if p.provider.ending || p.isOverdue() { // nobody else can reach it any more
		stored.SetFinalizers(nil)
	}
	return p.operations.Finalize(ctx, stored)
}

func (p *pass) farewell() farewell {
	switch marks := p.current.Annotations; {
	case marks[v1alpha1.AnnotationOrphanChildren] == "true":
		return keepObjects
	case marks[v1alpha1.AnnotationForceDelete] == "true":
		return tryObjects
	default:
		return deleteObjects
	}
}
