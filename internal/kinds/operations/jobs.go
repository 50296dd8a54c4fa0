package operations

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// A run looks at its Jobs often at first, since many take a second.
	firstJobPause, maxJobPause = 250 * time.Millisecond, 10 * time.Second
	// awaitedTTL is how long a finished Job stays at least, until its run has stored the result. It outlasts an outage of krop.
	awaitedTTL = 7 * 24 * time.Hour
)

// awaitJobs returns when the Jobs that the run waits for have completed, when one has failed, or at the deadline. An outage uses up no
// attempt, and keeps the run active past its deadline: the Jobs may have completed, or have yet to be deleted.
func (a *attempt) awaitJobs(ctx context.Context) (err error) {
	status := &a.run.Status
	left := slices.DeleteFunc(slices.Clone(status.Writes), func(write v1alpha1.RunWrite) bool { return !write.Wait || !write.Written })
	for pause := firstJobPause; ; pause = min(2*pause, maxJobPause) {
		if left, err = a.incomplete(ctx, left); len(left) == 0 {
			return err
		}
		if err == nil && a.timeLeft() <= 0 { // they would run beside the Jobs of the next run
			if err = a.removeObjects(ctx, a.run.OperationRun, left, deleteObjects); err == nil {
				return outOfTime(describeWrite(left[0]) + " has not finished")
			}
			err = fmt.Errorf("its Jobs to be deleted: %w", err)
		}
		what := describeWrite(left[0])
		if err != nil {
			what = withoutAddresses(ctx, err)
		}
		if message := engine.Truncated(waiting + " for " + what); status.Reason != v1alpha1.ReasonRunWaiting || status.Message != message {
			if status.Reason, status.Message = v1alpha1.ReasonRunWaiting, message; a.runs.save(ctx, a.run) != nil {
				return errPostponed
			}
		}
		if rest := a.timeLeft(); rest > 0 {
			pause = min(pause, max(rest, firstJobPause))
		}
		if err := concurrent.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// incomplete returns Jobs together with an error only for an outage.
func (a *attempt) incomplete(ctx context.Context, jobs []v1alpha1.RunWrite) (left []v1alpha1.RunWrite, outage error) {
	for _, write := range jobs {
		isComplete, err := a.hasCompleted(ctx, write)
		if err != nil {
			if err = fmt.Errorf("%s: %w", describeWrite(write), err); !isOutage(err) {
				return nil, err
			}
			outage = err
		}
		if !isComplete {
			left = append(left, write)
		}
	}
	return left, outage
}

// isOutage says whether a plane is expected to answer again.
func isOutage(err error) bool {
	return plane.IsTransient(err) && !errors.Is(err, plane.ErrHostGone) && !errors.Is(err, plane.ErrNoSuchHost)
}

// hasCompleted fails finally for a Job that has failed: it has had its own retries.
func (a *attempt) hasCompleted(ctx context.Context, write v1alpha1.RunWrite) (bool, error) {
	if err := a.jobReads.Wait(ctx); err != nil {
		return false, err
	}
	_, live, err := a.lookAt(ctx, a.run.OperationRun, write)
	switch {
	case plane.IsTransient(err):
		return false, err
	case plane.IsGone(err), err == nil && live.GetUID() != write.UID:
		return false, &ending{state: v1alpha1.RunFailed, message: describeWrite(write) + " was deleted before krop saw it complete"}
	case err != nil:
		return false, err
	}
	job, err := v1alpha1.Decode[batchv1.Job](live)
	for _, condition := range job.Status.Conditions {
		switch {
		case condition.Status != corev1.ConditionTrue:
		case condition.Type == batchv1.JobComplete:
			return true, nil
		case condition.Type == batchv1.JobFailed:
			return false, &ending{state: v1alpha1.RunFailed, message: describeWrite(write) + " has failed: " + condition.Message}
		}
	}
	return false, err
}

// shortTTL finds a time to live that could remove a Job before its run has seen how it has ended.
func shortTTL(write v1alpha1.RunWrite, job *unstructured.Unstructured) (seconds int64, found bool) {
	number, found, _ := unstructured.NestedNumberAsFloat64(job.Object, "spec", "ttlSecondsAfterFinished")
	return int64(number), found && write.Wait && number >= 0 && number < awaitedTTL.Seconds()
}

func withTTL(job *unstructured.Unstructured, seconds int64) *unstructured.Unstructured {
	job = job.DeepCopy()
	_ = unstructured.SetNestedField(job.Object, seconds, "spec", "ttlSecondsAfterFinished") // spec is a map, or missing
	return job
}

// restoreTTLs gives the Jobs of a finished run the time to live that the function has asked for. If that fails, they only go later.
func (a *attempt) restoreTTLs(ctx context.Context) {
	for i, job := range a.objects {
		write := a.run.Status.Writes[i]
		seconds, isShort := shortTTL(write, job)
		if !isShort || !write.Written {
			continue
		}
		patch := &unstructured.Unstructured{}
		patch.SetGroupVersionKind(job.GroupVersionKind())
		patch.SetNamespace(write.Namespace)
		patch.SetName(write.Name)
		write.Action = v1alpha1.WritePatch
		if _, err := a.write(ctx, &write, withTTL(patch, seconds), false); err != nil {
			klog.FromContext(ctx).V(1).Info("a Job keeps its longer time to live", "child", describeWrite(write), "err", err)
		}
	}
}
