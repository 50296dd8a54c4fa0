package operations

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
)

// The pause after a failed attempt doubles. With the default backoffLimit, a run outlasts an outage of a minute.
const firstBackoff, maxBackoff = 2 * time.Second, 5 * time.Minute

// errPostponed ends the work on a run without using up an attempt. A follower continues it from what is stored.
var errPostponed = errors.New("the run can't go on now")

// ending is an error that ends a run without a retry.
type ending struct {
	state   v1alpha1.RunState
	message string
}

func (e *ending) Error() string { return e.message }

func skip(message string) error { return &ending{v1alpha1.RunSkipped, message} }

// executor works on the runs of one generation of an Operation. Safe for concurrent use.
type executor struct {
	*Controller
	op    *compiled
	keys  *keys
	slots slots
}

// execute goes on with a run until it has finished. An error says that it has not.
func (e *executor) execute(ctx context.Context, run *storedRun) error {
	switch {
	case run.Status.State.IsFinished(), run.DeletionTimestamp != nil:
		return nil
	case e.op.isBatch(run.OperationRun):
		return e.executeBatch(ctx, run)
	case run.Spec.Parent == "" && len(e.slots) == cap(e.slots):
		if err := e.explain(ctx, run, fmt.Sprintf("%s for other runs, since spec.parallelism is %d", waiting, cap(e.slots))); err != nil {
			return err
		}
	}
	succeeded, err := e.work(ctx, run)
	if succeeded != nil {
		return succeeded.conclude(ctx, nil)
	}
	return err
}

// work makes attempts until the run has finished. It returns the one that has succeeded without concluding it, which needs no slot.
func (e *executor) work(ctx context.Context, run *storedRun) (succeeded *attempt, err error) {
	err = e.slots.with(ctx, func() error {
		for !run.Status.State.IsFinished() {
			if next := run.Status.NextAttemptTime; next != nil { // the clock may have been set back since
				if err := sleep(ctx, min(time.Until(next.Time), backoff(run.Status.Attempts))); err != nil {
					return err
				}
			}
			a := &attempt{executor: e, run: run}
			failure := a.try(ctx)
			if failure == nil {
				succeeded = a
				return nil
			}
			if err := a.conclude(ctx, failure); err != nil {
				return err
			}
		}
		return nil
	})
	return succeeded, err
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
	subject
	run     *storedRun
	secrets redaction
}

// try calls the functions unless their answer is stored, stores it while it dry-runs all writes, and makes them.
func (a *attempt) try(ctx context.Context) error {
	status := &a.run.Status
	if status.State == v1alpha1.RunPending || status.NextAttemptTime != nil {
		status.Attempts++
	}
	status.State, status.StartTime, status.NextAttemptTime = v1alpha1.RunRunning, cmp.Or(status.StartTime, new(metav1.Now())), nil
	endWait(status)
	if err := a.findSubject(ctx); err != nil {
		return err
	}
	// Parts are not stored before they have an answer: there are many, and their parent shows that they run.
	if a.run.Spec.Parent == "" && a.runs.save(ctx, a.run) != nil {
		return errPostponed
	}
	isStored := status.Answer != nil
	objects, err := a.answer(ctx)
	if err != nil || len(objects) == 0 {
		return err
	}
	awaitSave := func() error { return nil }
	if !isStored && !a.run.Spec.DryRun {
		awaitSave = a.runs.beginSave(ctx, a.run)
	}
	if err = a.writeAll(ctx, objects, true); awaitSave() != nil {
		return errPostponed
	} else if err != nil || a.run.Spec.DryRun {
		return err
	}
	if err := a.recheckInstance(ctx); err != nil {
		return err
	}
	if err := a.writeAll(ctx, objects, false); err != nil {
		return err
	}
	return a.awaitJobs(ctx)
}

// answer returns the objects of status.writes, and seals them in the run.
func (a *attempt) answer(ctx context.Context) ([]*unstructured.Unstructured, error) {
	status := &a.run.Status
	if status.Answer != nil {
		objects, err := a.keys.open(a.run.Name, status.Answer)
		a.secrets.add(objects...)
		return objects, err
	}
	outcome, err := a.call(ctx)
	if err != nil {
		return nil, err
	}
	objects, err := a.plan(ctx, outcome.Objects)
	if err != nil || len(objects) == 0 {
		return nil, err
	}
	status.Answer, err = a.keys.seal(a.run.Name, objects)
	return objects, err
}

// findSubject reads the instance and the watched object, and checks that the run applies to them.
func (a *attempt) findSubject(ctx context.Context) (err error) {
	if a.served, err = a.runnable(a.op.Operation); err != nil || !a.Owns(a.op.provider) {
		return errPostponed
	}
	if a.run.Spec.Instance != nil {
		if err := a.findInstance(ctx, *a.run.Spec.Instance); err != nil {
			return err
		}
	}
	if a.op.Spec.Watch == nil {
		return nil
	}
	watch := v1alpha1.OperationRead{OperationObjects: *a.op.Spec.Watch}
	if changed := a.run.Spec.Watched; changed != nil {
		watch.Namespace, watch.Name = changed.Namespace, changed.Name
	} else if watch.Name == "" {
		return nil
	}
	found, err := a.read(ctx, a.op, watch, subject{})
	if len(found) > 0 {
		a.watched = found[0]
	} else if err == nil {
		return skip("the watched object does not exist")
	}
	return err
}

// currentInstance fails unless the run may work on its instance now.
func (a *attempt) currentInstance(ctx context.Context, wanted v1alpha1.RunObject) (*unstructured.Unstructured, error) {
	if a.served == nil {
		return nil, skip("the Operation is no longer for instances")
	}
	get := a.served.Records.Get
	if a.run.object == nil { // a new part, whose instance the cache has just listed
		get = a.served.Records.GetCached
	}
	instance, err := get(ctx, v1alpha1.InstanceKey{Cluster: logicalcluster.Name(wanted.Cluster), Namespace: wanted.Namespace, Name: wanted.Name})
	switch {
	case apierrors.IsNotFound(err), err == nil && instance.GetUID() != wanted.UID:
		return nil, skip("the instance is gone")
	case err != nil:
		return nil, errPostponed
	}
	switch why := whyLeftAlone(instance); {
	case why == "":
		return instance, nil
	case instance.GetDeletionTimestamp() == nil && a.run.Spec.Change > 0: // no later run would make up for it
		return nil, &waitError{"the instance is " + why}
	default:
		return nil, skip("the instance is " + why)
	}
}

// recheckInstance comes right before the writes: the functions may have taken long.
func (a *attempt) recheckInstance(ctx context.Context) error {
	if a.instance == nil {
		return nil
	}
	if isCurrent, err := a.served.Records.IsCurrent(ctx, a.Storage, a.instance); err != nil {
		return errPostponed
	} else if isCurrent {
		return nil
	}
	_, err := a.currentInstance(ctx, *a.run.Spec.Instance)
	return err
}

func (a *attempt) findInstance(ctx context.Context, wanted v1alpha1.RunObject) error {
	instance, err := a.currentInstance(ctx, wanted)
	if err != nil {
		return err
	}
	instance.SetManagedFields(nil)
	composition, err := engine.CompositionOf(instance)
	if a.instance, a.children = instance, composition.Resources; err != nil {
		return err
	}
	if a.op.When != nil && a.op.Spec.Watch == nil && a.run.Spec.Parent != "" && a.run.Status.Answer == nil {
		if holds, err := a.op.When.Holds(a.op.provider, instance); err != nil {
			return fmt.Errorf("spec.when: %w", err)
		} else if !holds {
			return skip("spec.when is false")
		}
	}
	return a.checkClaims(ctx)
}

// whyLeftAlone is empty for an instance that runs may work on.
func whyLeftAlone(instance *unstructured.Unstructured) string {
	switch {
	case instance.GetDeletionTimestamp() != nil:
		return "being deleted"
	case v1alpha1.PausedBy(instance) != "":
		return "paused"
	case deletion.IsHeld(instance):
		return "held after a restore"
	case engine.IsOrphaned(instance):
		return "an orphan"
	default:
		return ""
	}
}

// checkClaims skips a consumer who has not accepted a claim. As a failure, that would let a few consumers stop a run for all.
func (a *attempt) checkClaims(ctx context.Context) error {
	var needed []v1alpha1.PermissionClaim
	for _, each := range a.op.uses() {
		if each.Target != v1alpha1.TargetConsumer {
			continue
		}
		at, err := a.locate(ctx, a.op, each.OperationKind, a.subject)
		if err != nil {
			return err
		}
		if at.resource.GroupResource() != a.served.Program.Resource() {
			needed = append(needed, claimscope.Wide(v1alpha1.PermissionClaim{Group: at.resource.Group, Resource: at.resource.Resource, Verbs: each.verbs}))
		}
	}
	if missing, _ := a.Claims.Unaccepted(a.served.Export, logicalcluster.From(a.instance), needed); len(missing) > 0 {
		return &unacceptedError{missing}
	}
	return nil
}

// unacceptedError skips a run, and is stored and told to the consumer.
type unacceptedError struct{ claims []v1alpha1.PermissionClaim }

func (e *unacceptedError) Error() string {
	return "the consumer has not accepted " + v1alpha1.DescribeClaims(e.claims)
}

// conclude stores what has come of an attempt.
func (a *attempt) conclude(ctx context.Context, failure error) error {
	if err := ctx.Err(); err != nil || errors.Is(failure, errPostponed) {
		return cmp.Or(err, failure)
	}
	status, state, message := &a.run.Status, v1alpha1.RunFailed, ""
	if failure != nil {
		message = engine.Truncated(a.secrets.text(withoutAddresses(ctx, failure)))
	}
	end, hasEnded := errors.AsType[*ending](failure)
	_, isUnaccepted := errors.AsType[*unacceptedError](failure)
	switch {
	case failure == nil:
		state = v1alpha1.RunSucceeded
	case isUnaccepted:
		state = v1alpha1.RunSkipped
	case hasEnded && a.run.object == nil:
		status.State, status.Message = end.state, end.message
		return nil
	case hasEnded:
		state, message = end.state, engine.Truncated(end.message)
	case status.Attempts <= a.op.backoffLimit() && !a.run.Spec.DryRun: // somebody waits for a dry run
		status.Message, status.NextAttemptTime = message, new(metav1.NewTime(time.Now().Add(backoff(status.Attempts))))
		return a.runs.save(ctx, a.run)
	}
	if err := a.finish(ctx, a.run, state, message); err != nil {
		return err
	}
	if a.instance != nil && !a.run.Spec.DryRun && (state != v1alpha1.RunSkipped || isUnaccepted) {
		at := events.Place{Target: v1alpha1.TargetConsumer, Export: a.served.Export, Consumer: logicalcluster.From(a.instance)}
		a.Events.Record(at, a.instance, eventForConsumer(a.run.OperationRun))
	}
	return nil
}

// withoutAddresses is the text of an error for a provider. Why one of krop's servers can't be reached goes to the log.
func withoutAddresses(ctx context.Context, failure error) string {
	if _, isHost := errors.AsType[*plane.HostError](failure); isHost || !errors.Is(failure, plane.ErrNotReachable) {
		return failure.Error()
	}
	klog.FromContext(ctx).V(1).Info("an operation can't reach a plane", "err", failure)
	before, _, _ := strings.Cut(failure.Error(), plane.ErrNotReachable.Error())
	return before + plane.ErrNotReachable.Error()
}

// finish stores the final state of a run.
func (e *executor) finish(ctx context.Context, run *storedRun, state v1alpha1.RunState, message string) error {
	status := &run.Status
	status.State, status.Message, status.CompletionTime, status.NextAttemptTime, status.Answer = state, message, new(metav1.Now()), nil, nil
	meta.SetStatusCondition(&status.Conditions, succeededOf(run.OperationRun))
	if err := e.runs.save(ctx, run); err != nil {
		return err
	}
	observe(run.OperationRun)
	return nil
}

func succeededOf(run *v1alpha1.OperationRun) metav1.Condition {
	condition := metav1.Condition{Type: v1alpha1.ConditionSucceeded, Status: metav1.ConditionFalse, Reason: string(run.Status.State), Message: run.Status.Message}
	if run.Status.State == v1alpha1.RunSucceeded {
		condition.Status = metav1.ConditionTrue
	}
	return condition
}

// eventForConsumer has nothing of the provider's workspace and hosts: only the results that are meant for end users.
func eventForConsumer(run *v1alpha1.OperationRun) events.Event {
	event := events.Event{Warning: true, Reason: v1alpha1.ReasonOperationFailed}
	parts := []string{fmt.Sprintf("the provider's operation %q has failed", run.Spec.Operation)}
	switch run.Status.State {
	case v1alpha1.RunSucceeded:
		event = events.Event{Reason: v1alpha1.ReasonOperationSucceeded}
		parts[0] = fmt.Sprintf("the provider's operation %q has succeeded", run.Spec.Operation)
	case v1alpha1.RunSkipped:
		parts[0] = fmt.Sprintf("the provider's operation %q was skipped: %s", run.Spec.Operation, run.Status.Message)
	}
	for _, result := range run.Status.Results {
		if result.ForConsumer {
			parts = append(parts, result.Message)
		}
	}
	event.Message = strings.Join(parts, "; ")
	return event
}
