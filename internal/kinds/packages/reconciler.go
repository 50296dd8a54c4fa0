package packages

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// packageTimeout bounds the work for one Package, and passTimeout that for all of a workspace. The next pass continues it.
	packageTimeout = 2 * time.Minute
	passTimeout    = 10 * time.Minute
	// A ready Package may lack a CRD, or the right to delete a leftover, for good. The pause between looks grows from firstLook to lastLook.
	firstLook = 2 * time.Second
	lastLook  = 10 * time.Minute
	// progressPeriod is how old the numbers of a rollout in a Package's status may be.
	progressPeriod = 30 * time.Second
)

var _ kinds.Reconciler = &reconciler{}

// reconciler installs the Packages of one workspace, one after the other, since they share objects.
type reconciler struct {
	*Controller
	loop *kinds.Loop
	// hasEvents says that an object of the workspace has changed since the last pass began.
	hasEvents atomic.Bool

	// last are the Packages as the last pass has read them. Nothing has changed since quietSince, and idle names those that are done.
	last       []*v1alpha1.Package
	quietSince time.Time
	idle       sets.Set[string]
}

// Reconcile implements kinds.Reconciler.
func (r *reconciler) Reconcile(ctx context.Context) (time.Duration, error) {
	cluster := r.loop.Key.Cluster
	stored, err := r.packagesIn(ctx, cluster)
	switch {
	case err != nil:
		return 0, err
	case len(stored) == 0:
		return 0, kinds.ErrGone
	case !r.Owns(cluster):
		return 0, nil
	case !sameRevisions(stored, r.last):
		r.loop.ResetBackoff()
	}
	if r.hasEvents.Swap(false) || !slices.EqualFunc(stored, r.last, func(a, b *v1alpha1.Package) bool { return a.ResourceVersion == b.ResourceVersion }) {
		r.last, r.quietSince, r.idle = stored, time.Now(), sets.New[string]()
	}
	provider := r.loop.Provider(ctx, stored[0].Status.ProviderLostAt)
	err = (&pass{Controller: r.Controller, workspace: workspaceOf(stored), cluster: cluster, provider: provider, idle: r.idle}).run(ctx)
	if err != nil || provider.LostAt != nil || r.idle.Len() == len(stored) {
		return 0, err
	}
	longest := lastLook
	if slices.ContainsFunc(stored, isRollingOut) {
		longest = progressPeriod
	}
	return min(max(time.Since(r.quietSince)/2, firstLook), longest), nil
}

// Close implements kinds.Reconciler.
func (*reconciler) Close() {}
