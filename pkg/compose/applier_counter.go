package compose

import (
	"cmp"
	"context"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/events"
)

// An instance's counter is stored before a child notes it. It only grows after the children were compared with it: otherwise a few writes
// would hide a restore.

// recordRevisionChange stores what must be known after a crash, before children are written for another revision: that revision, the next
// counter, and that a workload changes. The next pass would find that up to date, and the rollout would not wait for it.
func (ap *applier) recordRevisionChange(ctx context.Context, next []attempt, stored *unstructured.Unstructured, statuses StatusWriter) (*unstructured.Unstructured, error) {
	counter, isFirstChange := ap.inventory.counterOfRevision(), !ap.inventory.workloadChanged && ap.revisionChangesWorkload(next)
	if counter == ap.inventory.counter && !isFirstChange {
		return stored, nil
	}
	ap.inventory.workloadChanged = ap.inventory.workloadChanged || isFirstChange
	return ap.recordCounter(ctx, counter, stored, statuses)
}

func (ap *applier) revisionChangesWorkload(next []attempt) bool {
	// Children that wait for others get the revision in a later pass.
	isMoving := ap.scope.movesRevision() || !engine.IsReady(ap.scope.request.Instance)
	return isMoving && rollout.CanBeginStability(ap.scope.request.Previous) && slices.ContainsFunc(next, attempt.changesWorkload)
}

// recordCounter also ends a hold.
func (ap *applier) recordCounter(ctx context.Context, counter int64, stored *unstructured.Unstructured, statuses StatusWriter) (*unstructured.Unstructured, error) {
	composition, err := engine.CompositionOf(stored)
	if err != nil {
		return nil, err
	}
	ap.inventory.counter, composition.Counter, composition.Hold = counter, counter, ""
	composition.WorkloadChanged = ap.inventory.workloadChanged
	if ap.scope.movesRevision() && !ap.scope.request.SparesDryRun { // without a dry run, only the write decides
		composition.PendingRevision = ap.scope.request.Program.Revision
	}
	return recordComposition(ctx, statuses, stored, composition)
}

// holdOrContinue stores a hold, or else a counter that no child exceeds. If the instance only seems old because another replica has just
// changed it, both fail with a Conflict.
func (ap *applier) holdOrContinue(ctx context.Context, stored *unstructured.Unstructured, statuses StatusWriter) (*unstructured.Unstructured, *Result, error) {
	request := ap.scope.request
	request.Instance = stored
	composition, err := engine.CompositionOf(stored)
	if err != nil {
		return nil, nil, err
	}
	trial, plan := ap.work.trial(ctx, request, false)
	for key, state := range ap.inventory.children { // the trial may have failed before it came to one
		trial.inventory.child(key).live = cmp.Or(trial.inventory.child(key).live, state.live)
	}
	held := trial.restore.findHold(ctx, plan)
	if held == nil {
		if newest := max(ap.inventory.newestCounter(), trial.inventory.newestCounter()); newest > ap.inventory.counter || composition.Hold != "" {
			stored, err = ap.recordCounter(ctx, max(ap.inventory.counter, newest)+1, stored, statuses)
		}
		return stored, nil, err
	}
	result := &Result{Plan: plan, Seen: ap.inventory.seen(), Warnings: []string{held.message()}, Again: again(plan)}
	if failed := trial.report.failedChildren(plan); len(failed) > 0 { // no event comes when a plane is back
		result.Err = ap.scope.composer.report(ctx, request, failed[0])
	}
	if result.Instance, err = recordStatus(ctx, statuses, stored, held.status(request, composition)); err != nil {
		return nil, nil, err
	}
	request.Instance = result.Instance // with the hold
	result.Err = cmp.Or(result.Err, ap.scope.composer.followBindings(ctx, request, ap.inventory.rows))
	if held.ofOtherWriter {
		result.Again = cmp.Or(result.Again, otherWriterRecheck)
	}
	if composition.Hold == "" {
		logger(ctx, request).Info("instance is held, since it is older than its children")
		ap.scope.composer.record(request, events.Event{Warning: true, Reason: v1alpha1.ReasonHeld, Message: held.message()})
	}
	return result.Instance, result, nil
}

// otherWriterRecheck is how often a held instance looks at another writer's children again. Their events don't reach it.
const otherWriterRecheck = time.Minute
