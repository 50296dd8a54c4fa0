package deletion

import (
	"cmp"
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// providerPeriod is how often krop asks kcp whether a provider is still there.
const providerPeriod = 30 * time.Second

// Providers knows what has become of providers' workspaces. *kcp.Client is one. Both methods return false if they can't tell.
type Providers interface {
	IsEnding(ctx context.Context, cluster logicalcluster.Name) bool
	HasLeft(ctx context.Context, cluster logicalcluster.Name) bool
}

// Provider is what a controller knows of the workspace of one of krop's own objects, which kcp doesn't delete with the workspace.
type Provider struct {
	checked time.Time
	// Ending says that the workspace was seen being deleted.
	Ending bool
	// LostAt is nil unless the workspace is being deleted, or no longer uses krop. The object's status stores it.
	LostAt *metav1.Time
}

// Check asks kcp, unless it has just done so. stored is the LostAt of the object's status.
func (p *Provider) Check(ctx context.Context, providers Providers, cluster logicalcluster.Name, stored *metav1.Time) {
	if time.Since(p.checked) < providerPeriod {
		return
	}
	p.checked, p.Ending = time.Now(), p.Ending || providers.IsEnding(ctx, cluster)
	if p.Ending || providers.HasLeft(ctx, cluster) {
		p.LostAt = cmp.Or(p.LostAt, stored, new(metav1.Now().Rfc3339Copy()))
	} else {
		p.LostAt = nil
	}
}

// IsOverdue says whether the provider has been lost for longer than the grace period.
func (p *Provider) IsOverdue(gracePeriod time.Duration) bool {
	return p.LostAt != nil && time.Since(p.LostAt.Time) > gracePeriod
}

// Facts are those of an object that holds no data. They have no cause while the provider is there.
func (p *Provider) Facts(gracePeriod time.Duration) Facts {
	facts := Facts{Data: v1alpha1.DataNone, Expired: p.IsOverdue(gracePeriod)}
	switch {
	case p.Ending:
		facts.Cause = v1alpha1.CauseProviderDeleted
	case p.LostAt != nil:
		facts.Cause = v1alpha1.CauseProviderAbsent
	}
	return facts
}
