package operations

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
)

// expired are the runs that the history has no room for. runs are sorted by age.
func expired(op *compiled, runs []*v1alpha1.OperationRun, limits budget.Limits) (old []*v1alpha1.OperationRun) {
	type shelf struct {
		subject          types.UID
		isDry, isFailure bool
	}
	counts, total := map[shelf]int32{}, 0
	for _, run := range slices.Backward(runs) {
		state := run.Status.State
		if !state.IsFinished() {
			continue
		}
		on := shelf{subjectOf(run), run.Spec.DryRun, state == v1alpha1.RunFailed || state == v1alpha1.RunCancelled}
		room := cmp.Or(op.Spec.SuccessfulRunsHistoryLimit, defaultSuccessfulHistory)
		if on.isFailure {
			room = cmp.Or(op.Spec.FailedRunsHistoryLimit, defaultFailedHistory)
		}
		if counts[on]++; counts[on] > room || total >= limits.Of(budget.FinishedRuns) {
			old = append(old, run)
		} else {
			total++
		}
	}
	return old
}

// farewell says what happens to the objects of runs that are deleted.
type farewell int

const (
	// deleteObjects deletes those without data. The run stays while a plane can't be reached.
	deleteObjects farewell = iota
	// tryObjects leaves behind what can't be reached.
	tryObjects
	keepObjects
)

// farewellOf follows the marks of an Operation or a run.
func farewellOf(object metav1.Object, otherwise farewell) farewell {
	switch {
	case kinds.KeepsDependents(object):
		return keepObjects
	case kinds.IsForced(object):
		return tryObjects
	default:
		return otherwise
	}
}

// asRequested is the cause of these deletions: the spec limits the history and the time of a run, or a user has deleted the run or the
// Operation.
var asRequested = deletion.Facts{Cause: deletion.CauseRequested}

// remove deletes a run, after its parts and its objects.
func (e *executor) remove(ctx context.Context, run *storedRun, how farewell) error {
	if how = farewellOf(run, how); run.DeletionTimestamp != nil && !run.Status.State.IsFinished() { // for those who watch it
		if err := e.cancel(ctx, run, how, "it was deleted"); err != nil {
			return err
		}
	}
	if run.DeletionTimestamp != nil {
		if err := e.backlog.dismiss(ctx, run.Name); err != nil {
			return err
		}
	}
	return e.partsFirst(ctx, run, func(ctx context.Context, run *storedRun) error { return e.removeOne(ctx, run, farewellOf(run, how)) })
}

func (c *Controller) removeOne(ctx context.Context, run *storedRun, how farewell) error {
	if err := c.removeObjects(ctx, run.OperationRun, run.Status.Writes, how); err != nil {
		return err
	}
	err := deletion.Run(asRequested, func() error { return c.runs.records.DeleteExactly(ctx, keyOf(run.object), run.UID) })
	if apierrors.IsNotFound(err) {
		return nil
	}
	return err
}

// cancel ends a run, and deletes its Jobs as a CronJob would. Parts that have finished stay as they are.
func (e *executor) cancel(ctx context.Context, run *storedRun, how farewell, why string) error {
	return e.partsFirst(ctx, run, func(ctx context.Context, run *storedRun) error {
		if run.Status.State.IsFinished() {
			return nil
		}
		if err := e.removeObjects(ctx, run.OperationRun, run.Status.Writes, farewellOf(run, how)); err != nil {
			return err
		}
		return e.finish(ctx, run, ending{state: v1alpha1.RunCancelled, message: why})
	})
}

// partsFirst does something for all parts of a run, and for the run if that has succeeded.
func (e *executor) partsFirst(ctx context.Context, run *storedRun, do func(context.Context, *storedRun) error) error {
	parts, err := e.runs.partsOf(ctx, run.OperationRun)
	if err != nil {
		return err
	}
	if e.op.isBatch(run.OperationRun) {
		e.queue.list(run.Name, parts)
	}
	var running errgroup.Group
	running.SetLimit(e.op.parallelism())
	for _, part := range parts {
		running.Go(func() error { return recovering(ctx, func() error { return do(ctx, part) }) })
	}
	if err := running.Wait(); err != nil {
		return err
	}
	return do(ctx, run)
}

func (c *Controller) removeObjects(ctx context.Context, run *v1alpha1.OperationRun, writes []v1alpha1.RunWrite, how farewell) error {
	for _, write := range slices.Backward(writes) {
		if !write.DeletedWithRun || run.Spec.DryRun || how == keepObjects {
			continue
		}
		err := c.removeObject(ctx, run, write)
		isLasting := !isOutage(err) && !apierrors.IsConflict(err)
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case err == nil, apierrors.IsNotFound(err):
		case isLasting, how == tryObjects:
			klog.FromContext(ctx).Info("an object of a run stays", "child", describeWrite(write), "err", err)
		default:
			return err
		}
	}
	return nil
}

// removeObject deletes an object if it is still the run's. A row without a UID may be one that was written before a crash.
func (c *Controller) removeObject(ctx context.Context, run *v1alpha1.OperationRun, write v1alpha1.RunWrite) error {
	on, live, err := c.lookAt(ctx, run, write)
	if err != nil || !operationplan.Fits(write.UID, live.GetUID()) || live.GetLabels()[v1alpha1.LabelRun] != run.Name || operationplan.IsChild(live) {
		return err
	}
	return deletion.Run(asRequested, func() error {
		only := metav1.Preconditions{UID: new(live.GetUID()), ResourceVersion: new(live.GetResourceVersion())}
		_, err := on.Delete(ctx, objectAt(placeOf(run, write), write.Namespace, write.Name), plane.DeleteOptions{Preconditions: only})
		return err
	})
}
