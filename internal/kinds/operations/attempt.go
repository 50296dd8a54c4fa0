package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/util/flowcontrol"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
	"go.opendefense.cloud/krop/pkg/message/redact"
	"go.opendefense.cloud/krop/pkg/registry"
)

// The pause after a failed attempt doubles. With the default backoffLimit, a run outlasts an outage of a minute.
const firstBackoff, maxBackoff = 2 * time.Second, 5 * time.Minute

// errPostponed ends the work on a run without using up an attempt. A follower continues it from what is stored.
var errPostponed = errors.New("the run can't go on now")

// executor works on the runs of one generation of an Operation. Safe for concurrent use.
type executor struct {
	*Controller
	*shared
	op *compiled
}

// shared is the same for all generations.
type shared struct {
	keys     *keys
	queue    queue
	backlog  *backlog
	slots    concurrent.Slots[slotKey]
	jobReads flowcontrol.RateLimiter
}

// slotKey names the slots for a task: those of one instance, or else those of the Operation.
type slotKey struct {
	task     task
	instance types.UID
}

// execute goes on with a run until it has finished. An error says that it has not.
func (e *executor) execute(ctx context.Context, run *storedRun) error {
	switch {
	case run.Status.State.IsFinished(), run.DeletionTimestamp != nil:
		return nil
	case e.op.isBatch(run.OperationRun):
		return e.executeBatch(ctx, run)
	default:
		return e.work(ctx, run, func(phase) {})
	}
}

// phase is what a run does that has begun.
type phase int

const (
	// starting lasts until the first attempt has written its objects, or has failed.
	starting phase = iota
	// retrying lasts until an attempt has written them.
	retrying
	// finishing is waiting for Jobs, and storing the result.
	finishing
	ended
)

// work makes attempts until the run has finished. It holds no slot between them, nor while it waits for Jobs.
func (e *executor) work(ctx context.Context, run *storedRun, enter func(phase)) error {
	for !run.Status.State.IsFinished() {
		if next := run.Status.NextAttemptTime; next != nil {
			enter(retrying)
			if err := concurrent.Sleep(ctx, min(time.Until(next.Time), backoff(run.Status.Attempts))); err != nil { // the clock may have been set back
				return err
			}
		}
		a := &attempt{executor: e, run: run, secrets: redact.Redactor{Marker: functionclient.OperationMarker}}
		failure := recovering(ctx, func() error {
			if err := a.tryInTurn(ctx); err != nil {
				return err
			}
			enter(finishing)
			return a.awaitJobs(ctx)
		})
		if err := a.conclude(ctx, failure); err != nil {
			return err
		}
	}
	return nil
}

func backoff(attempts int32) time.Duration { return doubled(firstBackoff, int(attempts)-1, maxBackoff) }

func doubled(first time.Duration, times int, most time.Duration) time.Duration {
	for ; times > 0 && first < most; times-- {
		first *= 2
	}
	return min(first, most)
}

// attempt is one attempt of a run.
type attempt struct {
	*executor
	run    *storedRun
	served *registry.Served // nil without spec.for
	plan   operationplan.Run
	// objects are those of status.writes, once they are known.
	objects []*unstructured.Unstructured
	secrets redact.Redactor
}

// tryInTurn gives an instance at most one of the Operation's slots, however many runs it has.
func (a *attempt) tryInTurn(ctx context.Context) error {
	if instance := a.run.Spec.Instance; instance != nil {
		release, err := a.acquire(ctx, slotKey{executing, instance.UID}, 1, " for another run of the instance")
		if err != nil {
			return err
		}
		defer release()
	}
	release, err := a.acquire(ctx, slotKey{task: executing}, a.op.parallelism(), fmt.Sprintf(" for other runs, since spec.parallelism is %d", a.op.parallelism()))
	if err != nil {
		return err
	}
	defer release()
	return a.try(ctx)
}

// acquire takes a slot. If none is free, a pending run says what it waits for.
func (a *attempt) acquire(ctx context.Context, key slotKey, size int, what string) (release func(), err error) {
	if a.run.Spec.Parent == "" && a.run.Status.State == v1alpha1.RunPending {
		atOnce, cancel := context.WithCancel(ctx)
		cancel()
		if release, err = a.slots.Acquire(atOnce, key, size); err == nil {
			return release, nil
		}
		if a.explain(ctx, a.run, waiting+what) != nil {
			return nil, errPostponed
		}
	}
	return a.slots.Acquire(ctx, key, size)
}

// try calls the functions unless their answer is stored, stores it while it dry-runs all writes, and makes them.
func (a *attempt) try(ctx context.Context) (err error) {
	status := &a.run.Status
	if endWait(status); status.State == v1alpha1.RunPending || status.NextAttemptTime != nil {
		status.Attempts++
	}
	status.State, status.StartTime, status.NextAttemptTime = v1alpha1.RunRunning, cmp.Or(status.StartTime, new(metav1.Now())), nil
	status.Deadline = cmp.Or(status.Deadline, new(metav1.NewTime(time.Now().Add(a.op.deadline()))))
	if err := a.findSubject(ctx); err != nil {
		return err
	}
	// Parts are not stored before they have an answer: there are many, and their parent shows that they run.
	if a.run.Spec.Parent == "" && a.runs.save(ctx, a.run) != nil {
		return errPostponed
	}
	isStored := status.Answer != nil
	if a.objects, err = a.answer(ctx); err != nil || len(a.objects) == 0 {
		return err
	}
	awaitSave := func() error { return nil }
	if !isStored && !a.run.Spec.DryRun {
		awaitSave = a.runs.beginSave(ctx, a.run)
	}
	if err = a.writeAll(ctx, true); awaitSave() != nil {
		return errPostponed
	} else if err != nil || a.run.Spec.DryRun {
		return err
	}
	if err := a.recheckInstance(ctx); err != nil {
		return err
	}
	if a.timeLeft() <= 0 && slices.ContainsFunc(status.Writes, func(write v1alpha1.RunWrite) bool { return !write.Written }) {
		return outOfTime("its objects were not written in time")
	}
	return a.writeAll(ctx, false)
}

func (a *attempt) timeLeft() time.Duration { return time.Until(a.run.Status.Deadline.Time) }
