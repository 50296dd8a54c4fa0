package apiserver

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	authorizationv1 "k8s.io/api/authorization/v1"
	"k8s.io/apiserver/pkg/server/healthz"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget/seats"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/kcp/addresses"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/policy"
	"go.opendefense.cloud/krop/pkg/storage/tickets"
)

// Bindings has the logical clusters that have bound an export.
type Bindings interface {
	// Bound says whether the cluster has a binding to the export. known is false while the bindings have not been listed.
	Bound(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name) (bound, known bool)
	// ViewOf has the consumers of one shard. Its name is empty if the shard does not say it.
	ViewOf(ctx context.Context, export v1alpha1.ExportKey, shard string) (*kcp.ShardView, error)
}

// Reviewer asks a workspace whether one of its users may do something.
type Reviewer interface {
	// Review sends a SubjectAccessReview to the logical cluster, through the export. It fails with Forbidden if the consumer
	// has not accepted the claim for that.
	Review(ctx context.Context, export v1alpha1.ExportKey, cluster logicalcluster.Name, spec authorizationv1.SubjectAccessReviewSpec) (authorizationv1.SubjectAccessReviewStatus, error)
}

// Kcp says what the version of kcp does, without a request.
type Kcp interface {
	PassesRedirects() bool
	IsKnownToNameUsers() bool
}

// Dependencies are the other parts of krop that the server needs.
type Dependencies struct {
	Catalog   *registry.Catalog
	Bindings  Bindings
	Addresses *addresses.Gate
	Kcp       Kcp
	// Reviewer authorizes users who don't come through a shard. If it is nil, they are all rejected.
	Reviewer Reviewer
	// ProviderReviewer asks a provider's workspace whether an apply may create a blueprint. May be nil.
	ProviderReviewer Reviewer
	// Policies are the admission rules of providers. May be nil.
	Policies *policy.Enforcer
	// Deletions may be nil. Then kcp's garbage collector deletes the objects of any instance that it doesn't find.
	Deletions deletions
	// Tickets may be nil. Then no watch is redirected, and no session opened.
	Tickets *tickets.Store
	// Asked is called when a shard requests objects of an export, which proves that kcp routes the export here. May be nil.
	Asked func(export v1alpha1.ExportKey)
	// Seats is the budget of each shard. If it is nil, the server has its own, as the only replica for one shard.
	Seats *seats.Budget
	// Storage returns a context that ends when etcd becomes unreachable, and has ended while it is. If it is nil, etcd always is reachable.
	Storage func() context.Context
	// Live are the checks of /livez. Those of /readyz are Live, Ready and the catalog's own.
	Live, Ready []healthz.HealthChecker
}
