package blueprint

import (
	"context"
	"errors"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// errPaused says that nothing is done for a blueprint, since it is paused.
var errPaused = errors.New("the blueprint is paused")

// pause only writes into the status that the blueprint is paused, and its rollout with it. Ready says whether its API is that of the
// present spec.
func (r *Reconciler) pause(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, why string) error {
	ready := metav1.ConditionFalse
	if isCompiled(blueprint) && blueprint.DeletionTimestamp == nil {
		ready = metav1.ConditionTrue
	}
	set(blueprint, v1alpha1.ConditionReady, ready, v1alpha1.ReasonPaused, why+engine.LeftAsItIs)
	if err := r.updateStatusWith(ctx, blueprint, rollout.Pause); err != nil {
		return err
	}
	return errPaused
}

// routeKeeper tells kcp where krop serves an export. pkg/kcp implements it.
type routeKeeper interface {
	// EnsureRoute changes neither the schema nor the claims of the export, and creates none.
	EnsureRoute(ctx context.Context, program *engine.Program) error
}

// keepRouted updates the route of a kind that is served, although advance, which has returned this error, may not have published it.
// Otherwise its address would stay without a secret.
func (r *Reconciler) keepRouted(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, advanced error) error {
	isPublished := isCompiled(blueprint) && v1alpha1.PausedBy(blueprint) == "" && blueprint.DeletionTimestamp == nil && !plane.IsTransient(advanced)
	served, ok := r.Catalog.Lookup(exportOf(blueprint))
	if isPublished || r.Routes == nil || !ok || served.Blueprint() != blueprint.Name {
		return nil
	}
	return r.Routes.EnsureRoute(ctx, served.Program)
}

// configure passes on what applies to all revisions of a blueprint alike.
func (r *Reconciler) configure(export v1alpha1.ExportKey, blueprint *v1alpha1.ResourceGraphDefinition) (before registry.Settings) {
	return r.Catalog.Configure(export, registry.Settings{
		Paused: v1alpha1.PausedBy(blueprint) != "", Limits: blueprint.Spec.Limits, StepTimeout: rollout.StepTimeout(blueprint.Spec.Rollout),
	})
}
