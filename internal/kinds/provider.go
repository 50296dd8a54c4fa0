package kinds

import (
	"cmp"
	"context"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

const (
	// maxAnswerAge is more than the owner of a workspace needs to get the next answer, so that its passes only wait for the first.
	maxAnswerAge = 3 * providerPeriod
	// providerPatience keeps a shard that hangs from delaying a schedule for long.
	providerPatience = 5 * time.Second
)

// Provider is what is known of an object's workspace. kcp deletes none of krop's kinds with a workspace.
type Provider struct {
	// LostAt is nil unless the workspace is being deleted, or no longer uses krop. The object's status stores it.
	LostAt *metav1.Time
	// Ending says that the workspace was seen being deleted, and Overdue that it has been lost for longer than the grace period.
	Ending, Overdue bool
}

// Provider returns what kcp has last said about the loop's workspace. stored is the LostAt of the object's status. On the owner of the
// workspace, the loop makes a pass when the answer changes, and twice a minute while the provider is lost.
func (l *Loop) Provider(ctx context.Context, stored *metav1.Time) Provider {
	ctx, cancel := context.WithTimeout(ctx, providerPatience)
	defer cancel()
	return l.RecentProvider(ctx, stored, maxAnswerAge)
}

// RecentProvider is Provider with an answer that is at most so old. If ctx ends first, it changes nothing, and another pass follows.
func (l *Loop) RecentProvider(ctx context.Context, stored *metav1.Time, maxAge time.Duration) Provider {
	switch known := l.workspace.answerSince(ctx, time.Now().Add(-maxAge)); {
	case known == nil:
		l.Wake()
		return Provider{LostAt: stored}
	case known.lostAt == nil:
		return Provider{}
	default:
		lostAt := cmp.Or(stored, known.lostAt).DeepCopy()
		return Provider{LostAt: lostAt, Ending: known.ending, Overdue: time.Since(lostAt.Time) > l.workspace.runtime.GracePeriod}
	}
}

// IsGone says whether the rule of deletion removes those of the provider's objects that nothing uses.
func (p Provider) IsGone() bool { return p.LostAt != nil && deletion.Decide(p.Facts()).Removes() }

// Facts are those of an unused object that holds no data. They have no cause while the provider is there.
func (p Provider) Facts() deletion.Facts {
	facts := deletion.Facts{Data: v1alpha1.DataNone, Expired: p.Overdue}
	switch {
	case p.Ending:
		facts.Cause = v1alpha1.CauseProviderDeleted
	case p.LostAt != nil:
		facts.Cause = v1alpha1.CauseProviderAbsent
	}
	return facts
}
