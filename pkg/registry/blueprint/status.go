package blueprint

import (
	"context"
	"errors"
	"fmt"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

func decode(object *unstructured.Unstructured) (*v1alpha1.ResourceGraphDefinition, error) {
	blueprint, err := v1alpha1.Decode[v1alpha1.ResourceGraphDefinition](object)
	if err != nil {
		return nil, fmt.Errorf("blueprint %q: %w", object.GetName(), err)
	}
	return blueprint, nil
}

func encodeStatus(object *unstructured.Unstructured, blueprint *v1alpha1.ResourceGraphDefinition) error {
	setKstatus(blueprint) // an edit must not be stored with the verdict on its predecessor
	status, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&blueprint.Status)
	if err != nil {
		return fmt.Errorf("status of blueprint %q: %w", blueprint.Name, err)
	}
	object.Object["status"] = status
	return nil
}

// updateStatus stores the blueprint's status. Another replica may do the same: then the later one is stored, unless the blueprint
// has been changed since it was read. The state of the rollout stays as it is stored.
func (r *Reconciler) updateStatus(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition) error {
	return r.updateStatusWith(ctx, blueprint, func(stored *v1alpha1.RolloutStatus) *v1alpha1.RolloutStatus { return stored })
}

// updateStatusWith also moves the rollout on. next gets the state that is stored now: a replica that is behind must not undo what
// another one has decided.
func (r *Reconciler) updateStatusWith(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, next func(stored *v1alpha1.RolloutStatus) *v1alpha1.RolloutStatus) error {
	return retry.OnConflict(retry.DefaultRetry, func() error {
		current, err := r.records.Get(ctx, r.keyOf(blueprint))
		if err != nil {
			return err
		}
		if current.GetUID() != blueprint.UID || current.GetGeneration() != blueprint.Generation {
			return errChanged
		}
		before, err := decode(current)
		if err != nil {
			return err
		}
		if isWaiting(blueprint) && !isWaiting(before) || !wasPublished(blueprint) && wasPublished(before) {
			return errChanged // another replica is ahead, and siblings may rely on that already
		}
		if isFinal(before) && !isFinal(blueprint) {
			return errChanged // another replica is removing the blueprint
		}
		setRollout(blueprint, next(before.Status.Rollout))
		setKstatus(blueprint)
		if equality.Semantic.DeepEqual(before.Status, blueprint.Status) {
			return nil
		}
		changed := current.DeepCopy()
		if err := encodeStatus(changed, blueprint); err != nil {
			return err
		}
		if _, err = r.records.Record(ctx, current, changed); err == nil {
			r.recordEvents(current, before.Status.Conditions, blueprint.Status.Conditions)
		}
		return err
	})
}

// recordEvents records an event for each condition that has changed.
func (r *Reconciler) recordEvents(stored *unstructured.Unstructured, before, after []metav1.Condition) {
	at := events.Place{Target: v1alpha1.TargetProvider, Export: v1alpha1.ExportKey{Cluster: logicalcluster.From(stored)}}
	for _, now := range after {
		if isNews(meta.FindStatusCondition(before, now.Type), now) {
			r.Events.Record(at, stored, events.Event{Warning: now.Status == metav1.ConditionFalse, Reason: now.Reason, Message: now.Message})
		}
	}
}

// isNews says whether a condition tells a provider something. Ready repeats another one, unless the blueprint is being deleted.
func isNews(had *metav1.Condition, now metav1.Condition) bool {
	switch {
	case now.Status == metav1.ConditionUnknown, now.Type == v1alpha1.ConditionReconciling, now.Type == v1alpha1.ConditionStalled:
		return false
	case now.Type == v1alpha1.ConditionDeletionFinal:
		return false
	case now.Type == v1alpha1.ConditionReady && now.Reason != v1alpha1.ReasonDeleting:
		return false
	case had == nil:
		return now.Type != v1alpha1.ConditionInstancesHealthy && now.Type != v1alpha1.ConditionRolledOut || now.Status == metav1.ConditionFalse
	default:
		return had.Status != now.Status || had.Reason != now.Reason
	}
}

var errChanged = errors.New("the blueprint has been changed meanwhile")

// fail stores that the blueprint doesn't compile, and returns the cause.
func (r *Reconciler) fail(ctx context.Context, blueprint *v1alpha1.ResourceGraphDefinition, reason string, cause error) error {
	setFailed(blueprint, v1alpha1.ConditionCompiled, reason, cause)
	return errors.Join(cause, r.updateStatus(ctx, blueprint))
}

// setCompiled is the status of a blueprint with a program. outdated says why the blueprint doesn't compile any more.
func setCompiled(blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program, outdated error) {
	blueprint.Status.ExportedAPI = program.Export.Name
	blueprint.Status.ObservedGeneration = blueprint.Generation
	if outdated == nil {
		set(blueprint, v1alpha1.ConditionCompiled, metav1.ConditionTrue, v1alpha1.ReasonCompiled, "the blueprint compiles")
	} else {
		set(blueprint, v1alpha1.ConditionCompiled, metav1.ConditionFalse, v1alpha1.ReasonCompileFailed,
			"kinds or hosts that the blueprint uses have changed, and it no longer compiles; instances keep the last revision: "+outdated.Error())
	}
	if blueprint.Status.ObservedSpecHash != program.SpecHash {
		set(blueprint, v1alpha1.ConditionPublished, metav1.ConditionUnknown, v1alpha1.ReasonPending, "about to be published")
	}
	summarize(blueprint)
}

// setPublished is the status of a blueprint whose program is published.
func setPublished(blueprint *v1alpha1.ResourceGraphDefinition, program *engine.Program, outdated error) {
	setCompiled(blueprint, program, outdated)
	blueprint.Status.Revision = program.Revision
	blueprint.Status.ObservedSpecHash = program.SpecHash
	if len(blueprint.Status.PendingDataLoss) > 0 && program.SpecHash == engine.SpecHash(blueprint.Spec) {
		blueprint.Status.PendingDataLoss = nil // the revision has it
	}
	set(blueprint, v1alpha1.ConditionPublished, metav1.ConditionTrue, v1alpha1.ReasonPublished, "consumers can bind APIExport "+program.Export.Name)
	if known := meta.FindStatusCondition(blueprint.Status.Conditions, v1alpha1.ConditionServing); known != nil {
		set(blueprint, known.Type, known.Status, known.Reason, known.Message) // an edit changes nothing about how kcp routes the kind
	} else {
		set(blueprint, v1alpha1.ConditionServing, metav1.ConditionUnknown, v1alpha1.ReasonNoBinding,
			"known once the export has been bound for the first time")
	}
	summarize(blueprint)
}

// setFailed is the status of a blueprint of which one step failed.
func setFailed(blueprint *v1alpha1.ResourceGraphDefinition, condition, reason string, cause error) {
	blueprint.Status.ObservedGeneration = blueprint.Generation
	set(blueprint, condition, metav1.ConditionFalse, reason, budget.Cut(cause.Error(), 1))
	summarize(blueprint)
}

// setRoles is the status after krop has created the API's ClusterRoles, or, with a failure, has not. The API works without them.
func setRoles(blueprint *v1alpha1.ResourceGraphDefinition, failure error) {
	if failure == nil {
		meta.RemoveStatusCondition(&blueprint.Status.Conditions, v1alpha1.ConditionRolesCreated)
		return
	}
	set(blueprint, v1alpha1.ConditionRolesCreated, metav1.ConditionFalse, v1alpha1.ReasonRolesMissing,
		budget.Cut("the API is published, but its ClusterRoles can't be created: "+failure.Error(), 1))
}

// setServing is the status after kcp was seen to route the kind to krop, or, with a failure, not to.
func setServing(blueprint *v1alpha1.ResourceGraphDefinition, failure error) {
	if failure == nil {
		set(blueprint, v1alpha1.ConditionServing, metav1.ConditionTrue, v1alpha1.ReasonServing, "kcp routes the kind to krop")
	} else {
		set(blueprint, v1alpha1.ConditionServing, metav1.ConditionFalse, v1alpha1.ReasonNotRouted, failure.Error())
	}
	if engine.WhyPaused(blueprint) == "" { // or else Ready says that
		summarize(blueprint)
	}
}

// summarize sets Ready: false for the first step that is not true, except that Serving may be unknown
// as long as nobody has bound the export.
func summarize(blueprint *v1alpha1.ResourceGraphDefinition) {
	if blueprint.DeletionTimestamp != nil {
		return // Ready says what the deletion waits for
	}
	for _, step := range []string{v1alpha1.ConditionCompiled, v1alpha1.ConditionPublished, v1alpha1.ConditionIdentityValid, v1alpha1.ConditionServing} {
		found := meta.FindStatusCondition(blueprint.Status.Conditions, step)
		if found == nil || found.Status == metav1.ConditionTrue || step == v1alpha1.ConditionServing && found.Status == metav1.ConditionUnknown {
			continue
		}
		set(blueprint, v1alpha1.ConditionReady, metav1.ConditionFalse, found.Reason, found.Message)
		return
	}
	setReady(blueprint)
}

// setReady says that the API is served. kubectl get shows the reason, which therefore tells of a rollout that has stopped.
func setReady(blueprint *v1alpha1.ResourceGraphDefinition) {
	reason, message := v1alpha1.ReasonComplete, "compiled and published"
	if rolloutOf(blueprint).State == v1alpha1.RolloutStopped {
		reason, message = v1alpha1.ReasonRolloutStopped, "compiled and published, but the rollout has stopped"
	}
	set(blueprint, v1alpha1.ConditionReady, metav1.ConditionTrue, reason, message)
}

// maxMessage is how long the message of a condition may be, as its schema says. The errors of a blueprint with
// hundreds of resources may be longer.
const maxMessage = 32768

// set sets a condition of the blueprint's present generation.
func set(blueprint *v1alpha1.ResourceGraphDefinition, condition string, status metav1.ConditionStatus, reason, message string) {
	message = quote.Shorten(message, maxMessage)
	meta.SetStatusCondition(&blueprint.Status.Conditions, metav1.Condition{
		Type: condition, Status: status, Reason: reason, Message: message, ObservedGeneration: blueprint.Generation,
	})
}
