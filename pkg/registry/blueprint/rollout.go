package blueprint

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/registry"
)

// RollOut moves the rollout of a blueprint on, since its instances have changed. It asks no plane. If more of the blueprint has changed, it
// does nothing: Reconcile is about to do the same.
func (r *Reconciler) RollOut(ctx context.Context, key v1alpha1.InstanceKey) error {
	return r.withRollout(ctx, key, func(blueprint *v1alpha1.ResourceGraphDefinition, served *registry.Served) error {
		revisions, err := r.Revisions.List(ctx, key)
		if err != nil {
			return err
		}
		instances, err := served.Records.List(ctx)
		if err != nil {
			return fmt.Errorf("reading the instances: %w", err)
		}
		summaries := r.summaries.update(served.Export, instances)
		needsOf(summaries).setHealthy(blueprint)
		return r.rollOut(ctx, blueprint, revisions, rollout.Situation{
			Newest: served.Program.Revision, Published: blueprint.Status.Revision, Instances: r.candidates(served.Program, revisions, summaries),
		})
	})
}

// FollowRollout lets the controller move instances as the stored state of the rollout says, which another replica may have stored. It
// reads no instance.
func (r *Reconciler) FollowRollout(ctx context.Context, key v1alpha1.InstanceKey) error {
	return r.withRollout(ctx, key, func(blueprint *v1alpha1.ResourceGraphDefinition, _ *registry.Served) error {
		return r.follow(blueprint)
	})
}

// withRollout calls do under the lock of a stored blueprint, if that may roll out.
func (r *Reconciler) withRollout(ctx context.Context, key v1alpha1.InstanceKey, do func(*v1alpha1.ResourceGraphDefinition, *registry.Served) error) error {
	blueprint, unlock, err := r.lockStored(ctx, key)
	if blueprint == nil {
		return err
	}
	defer unlock()
	served, ok := r.Catalog.Lookup(exportOf(blueprint))
	if !ok || !mayRollOut(served, blueprint) {
		return nil
	}
	return do(blueprint, served)
}

// mayRollOut says whether a blueprint is served as it is stored, and is neither paused nor deleted for good.
func mayRollOut(served *registry.Served, blueprint *v1alpha1.ResourceGraphDefinition) bool {
	return served.Blueprint() == blueprint.Name && served.Program.Revision == blueprint.Status.Revision &&
		blueprint.Status.ObservedGeneration == blueprint.Generation && !isFinal(blueprint) && v1alpha1.PausedBy(blueprint) == ""
}

// rollOut stores the next state of the blueprint's rollout with the rest of its status. Then the controller moves the instances that
// may be moved in that state.
func (r *Reconciler) rollOut(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, revisions []*v1alpha1.GraphRevision, now rollout.Situation) error {
	now.Settings, now.Now, now.Since = blueprint.Spec.Rollout, time.Now(), r.since
	err := r.updateStatusWith(ctx, blueprint, func(stored *v1alpha1.RolloutStatus) *v1alpha1.RolloutStatus {
		now.IsProven = isProven(blueprint, stored, revisions, now.Newest)
		return rollout.Next(stored, now)
	})
	if err != nil {
		return err
	}
	return r.follow(blueprint)
}

func (r *Reconciler) follow(blueprint *v1alpha1.ResourceGraphDefinition) error {
	served, ok := r.Catalog.Lookup(exportOf(blueprint))
	if !ok {
		return nil
	}
	served.Programs.SetRollout(rolloutOf(blueprint))
	return r.Controller.Serve(served.Export, served.Programs, served.Records)
}

// rolloutOf is the stored state of a blueprint's rollout. Earlier releases stored none, and moved all instances at once.
func rolloutOf(blueprint *v1alpha1.ResourceGraphDefinition) *v1alpha1.RolloutStatus {
	if blueprint.Status.Rollout == nil {
		return rollout.Completed(blueprint.Status.Revision)
	}
	return blueprint.Status.Rollout
}

// candidates are the instances as a rollout sees them.
func (r *Reconciler) candidates(newest *engine.Program, revisions []*v1alpha1.GraphRevision, instances []*instanceSummary) []rollout.Instance {
	claims := map[int64][]v1alpha1.PermissionClaim{}
	for _, revision := range revisions {
		claims[revision.Spec.Revision] = registry.AddedClaims(revision.Spec.PermissionClaims, newest.Claims)
	}
	var awaitsReturn bool // then a claim counts as missing until it is known, or each start of krop would begin the rollout again
	if served, ok := r.Catalog.Lookup(newest.Export); ok {
		awaitsReturn = rollout.AwaitsReturn(served.Programs.Rollout())
		for _, program := range served.Programs.Loaded() { // only a program says for which objects it needs a claim
			claims[program.Revision] = registry.AddedClaims(claimscope.Needs(program), claimscope.Needs(newest))
		}
	}
	out := make([]rollout.Instance, 0, len(instances))
	for _, instance := range instances {
		if instance.isDeleted {
			continue
		}
		seen := r.placed(newest.Export, instance.Instance)
		if needed := claims[max(seen.Composition.GraphRevision, 1)]; len(needed) > 0 {
			missing, known := r.Consumers.Unaccepted(newest.Export, seen.Consumer, needed)
			seen.AwaitsClaim = (known && len(missing) > 0) || (!known && awaitsReturn)
		}
		out = append(out, seen)
	}
	return out
}

func healthOf(instance *unstructured.Unstructured, composition v1alpha1.Composition) rollout.Health {
	isUnhealthy := func(row v1alpha1.ComposedResource) bool { return row.State == v1alpha1.StateUnhealthy }
	switch {
	case engine.IsReady(instance):
		return rollout.Ready
	case slices.ContainsFunc(composition.Resources, isUnhealthy) && !isUnreadySinceBeforeMove(instance, composition.Previous):
		return rollout.Unhealthy
	case engine.HasFailed(instance):
		return rollout.Failing
	default:
		return rollout.NotReady
	}
}

// isUnreadySinceBeforeMove says whether a reported failure may be that of the instance's previous revision. A Deployment that returns to
// an earlier ReplicaSet reports the new generation before it clears ProgressDeadlineExceeded.
func isUnreadySinceBeforeMove(instance *unstructured.Unstructured, previous *v1alpha1.PreviousRevision) bool {
	conditions, _ := engine.StatusConditions(instance) // krop has written them
	ready := meta.FindStatusCondition(conditions, v1alpha1.ConditionReady)
	return ready != nil && previous != nil && ready.LastTransitionTime.Before(previous.Until)
}

// setRollout puts the state of a rollout into the blueprint's status, with its condition.
func setRollout(blueprint *v1alpha1.ResourceGraphDefinition, state *v1alpha1.RolloutStatus) {
	if blueprint.Status.Rollout = state; state == nil {
		return
	}
	status, reason := metav1.ConditionUnknown, v1alpha1.ReasonRolloutProgressing
	switch state.State {
	case v1alpha1.RolloutComplete:
		status, reason = metav1.ConditionTrue, v1alpha1.ReasonComplete
	case v1alpha1.RolloutWaiting:
		reason = v1alpha1.ReasonRolloutWaiting
	case v1alpha1.RolloutPaused:
		reason = v1alpha1.ReasonRolloutPaused
	case v1alpha1.RolloutStopped:
		status, reason = metav1.ConditionFalse, v1alpha1.ReasonRolloutStopped
	}
	set(blueprint, v1alpha1.ConditionRolledOut, status, reason, state.Message)
	ready := meta.FindStatusCondition(blueprint.Status.Conditions, v1alpha1.ConditionReady)
	if ready != nil && ready.ObservedGeneration == blueprint.Generation && (ready.Reason == v1alpha1.ReasonComplete || ready.Reason == v1alpha1.ReasonRolloutStopped) {
		setReady(blueprint)
	}
}

// StepEnds is the time until the present step of a blueprint's rollout times out; false if nothing can time out.
func (r *Reconciler) StepEnds(key v1alpha1.InstanceKey) (after time.Duration, ok bool) {
	blueprint, err := r.cached(key)
	if err != nil {
		return 0, false
	}
	at, ok := rollout.Deadline(blueprint.Status.Rollout, blueprint.Spec.Rollout, r.since, time.Now())
	return time.Until(at), ok
}
