package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload"
)

// Apply writes the children of a stored instance, one level of dependencies after the other, and then the instance's status. Errors
// of children are in the result. The returned error means that the status could not be stored. If it is a Conflict or NotFound,
// somebody else has changed or deleted the instance.
//
// Apply changes nothing if the instance is being deleted.
func (c *Composer) Apply(ctx context.Context, request Request, statuses StatusWriter) (result *Result, err error) {
	ctx = Enter(ctx, PhaseApply)
	w, err := c.begin(ctx, request, modeOf(request, forApply))
	if err != nil {
		return nil, err
	}
	// Read the children and plan. Cached children that a write would rest on are confirmed first.
	w, plan, err := w.firstPlan(ctx)
	if err != nil {
		return nil, err
	}
	ap := newApplier(w, statuses)
	defer func() {
		c.noteOutcome(request, result, err)
		// Somebody else has changed or deleted the instance, so its inventory may lack what this pass has created.
		if isSuperseded(err) {
			ap.handOverCreated(ctx, statuses)
		}
	}()
	stored := w.scope.request.Instance
	if stored.GetDeletionTimestamp() != nil {
		return &Result{Instance: stored.DeepCopy(), Plan: plan}, nil
	}
	if w.lacksDryRun(plan) {
		return nil, ErrNeedsDryRun
	}
	// Dry-run the output of functions before the first write: it may never settle.
	plan = ap.rehearse(ctx, plan)
	// Namespaces come before the children in them. One that fails does not stop the other children.
	sideErr, ensured := ap.ensureHostNamespaces(ctx, plan), plan.HostNamespaces

	// Each round writes one level of dependencies.
	for {
		// A restored instance must not turn newer children back. Each round asks, since a write may find another child.
		if w.inventory.suspectsRestore(stored) {
			var held *Result
			stored, held, err = ap.holdOrContinue(ctx, stored, statuses)
			if held != nil || err != nil {
				return held, err
			}
		}
		next := w.nextToWrite(ctx, plan)
		// Functions may make more children from the new status, and storing that causes no pass.
		if len(next) == 0 && w.planner.showStatus(plan) {
			plan = w.planner.plan(ctx)
			next = w.nextToWrite(ctx, plan)
		}
		if len(next) == 0 {
			break
		}
		// A template that is rendered only now may name another namespace.
		if !slices.Equal(plan.HostNamespaces, ensured) {
			sideErr, ensured = cmp.Or(sideErr, ap.ensureHostNamespaces(ctx, plan)), plan.HostNamespaces
		}
		// A row with the UID of an earlier child would disown the adopted one, so it is stored without.
		w.ownership.forgetReplacedUIDs(next)
		// A consent covers one change of an outside name, also if krop crashes after it.
		ap.limitConsents(next)
		// Store what a crash must not lose: the counter that the children will note, and their names.
		if stored, err = ap.recordRevisionChange(ctx, next, stored, statuses); err != nil {
			return nil, err
		}
		if stored, err = ap.recordIdentities(ctx, plan, stored, statuses); err != nil {
			return nil, err
		}
		// Orphans must show a restore before other data takes their place.
		next, unmarked := ap.markLeft(ctx, plan, next)
		sideErr = cmp.Or(sideErr, unmarked)
		// This follows all reads, so that a replica that stood still overwrites nothing with outdated values.
		if err := ap.checkOverwrites(ctx, next, stored); err != nil {
			return nil, err
		}
		// A StatefulSet that returns to its claims has lost nothing.
		ap.forgetKeptVolumes(ctx, next)
		for _, done := range pass.InParallel(ctx, next, w.writer.writeChild) {
			if request.SparesDryRun && done.err != nil {
				return nil, ErrNeedsDryRun
			}
			w.recordAttempt(plan, done)
		}
		// The answers have the values that the next level reads.
		plan = w.planner.plan(ctx)
	}

	// Workloads that have to wait still get their replicas.
	wasScaled, unscaled := ap.scaleHeldBack(ctx, plan, stored)
	if isSuperseded(unscaled) && !wasScaled {
		return nil, unscaled
	}
	sideErr = cmp.Or(sideErr, unscaled)
	if wasScaled {
		plan = w.planner.plan(ctx)
	}

	// A namespace that is a child exists only now.
	w.writer.setup.Annotate(ctx, w.scope.request.subject(), plan)

	// The status comes last, since it describes all that was written.
	result, err = ap.conclude(ctx, plan, stored, statuses)
	if sideErr != nil && result.Err == nil {
		result.Warnings, result.Err = append(result.Warnings, sideErr.Error()), sideErr
	}
	return result, err
}

// applier has the steps of Apply before and after the writes of children. Only it and lastSteps store the instance.
type applier struct {
	scope     *scope
	inventory *inventory
	reader    *reader
	writer    *writer
	report    *report
	planner   *planner
	work      *work

	// instances reads the stored instance in Apply.
	instances StatusWriter
}

func newApplier(w *work, instances StatusWriter) *applier {
	return &applier{
		scope: w.scope, inventory: w.inventory, reader: w.reader, writer: w.writer,
		report: w.report, planner: w.planner, work: w, instances: instances,
	}
}

// recordIdentities adds all children of the plan to the stored inventory before any of them is written. Even after a crash, the
// controller can find them.
func (ap *applier) recordIdentities(ctx context.Context, plan *engine.Plan, stored *unstructured.Unstructured, statuses StatusWriter) (*unstructured.Unstructured, error) {
	rows := ap.inventory.withoutDenied(engine.Rows(plan, ap.inventory.rows))
	if !ap.inventory.unstored && !ap.inventory.hasNew(rows) {
		return stored, nil
	}
	recorded, err := recordStatus(ctx, statuses, stored, ap.report.intended(plan, rows))
	if err != nil {
		return nil, err
	}
	ap.inventory.setInventory(rows)
	return recorded, nil
}

// conclude stores what has become of the children.
func (ap *applier) conclude(ctx context.Context, plan *engine.Plan, stored *unstructured.Unstructured, statuses StatusWriter) (result *Result, err error) {
	// A revision counts even if no child was written for it. One that waits now must show a restore later.
	ap.inventory.counter = ap.inventory.counterOfRevision()
	resized := ap.resizeVolumes(ctx, plan)
	ap.scope.request.resize = &resized.resize
	result = &Result{Plan: plan, Seen: ap.inventory.seen(), Again: ap.work.delays.nextPass(again(plan))}
	if resized.again > 0 {
		result.Again = min(cmp.Or(result.Again, resized.again), resized.again)
	}
	if missing := ap.scope.request.Unaccepted; len(missing) > 0 {
		ap.scope.composer.record(ap.scope.request, events.Event{
			Warning: true, Reason: v1alpha1.ReasonClaimNotAccepted, Message: DescribeUnaccepted(ap.scope.request.Program, missing),
		})
	}
	result.Warnings, result.Err = ap.failures(ctx, plan)
	result.Err = cmp.Or(result.Err, ap.work.delays.readErr, resized.err)
	if resized.reason == v1alpha1.ReasonResizeFailed {
		result.Warnings = append(result.Warnings, resized.message)
	}
	rows := ap.report.describeRows(plan)
	if !ap.followClaims(ctx, rows) {
		result.Again = min(cmp.Or(result.Again, unreadClaimsRetry), unreadClaimsRetry)
	}
	diagnoser := ap.report.diagnoser(plan)
	result.Unready = workload.Instance{
		Key: ap.scope.request.instanceKey(), Host: ap.scope.request.hostKey(), Planes: ap.scope.composer.planes, Children: diagnoser.Unready(rows),
	}
	result.Contested = len(ap.scope.composer.contests.Describe(ap.scope.request.Instance.GetUID(), rows)) > 0
	var isOutdated bool
	result.Instance, isOutdated, err = recordWithinBudget(ctx, statuses, stored, ap.report.status(plan, rows))
	if isOutdated {
		result.Again = min(cmp.Or(result.Again, roomRetry), roomRetry)
	}
	if err == nil {
		ap.scope.composer.recordCauses(ap.scope.request, diagnoser, rows)
		ap.scope.request.Instance = result.Instance // for its counter
		result.Err = cmp.Or(result.Err, ap.endRuns(ctx, rows), ap.markUnwritten(ctx, rows))
	}
	return result, err
}

// recordStatus stores the status if it has changed. It does so even if the time for the call is up, so that users can see the
// reason.
func recordStatus(ctx context.Context, statuses StatusWriter, stored *unstructured.Unstructured, next status) (*unstructured.Unstructured, error) {
	return recordWith(ctx, statuses.Record, stored, next)
}

type recordFunc func(ctx context.Context, stored, next *unstructured.Unstructured) (*unstructured.Unstructured, error)

func recordWith(ctx context.Context, record recordFunc, stored *unstructured.Unstructured, next status) (*unstructured.Unstructured, error) {
	instance := stored.DeepCopy()
	if err := setStatus(instance, next); err != nil {
		return nil, err
	}
	if equality.Semantic.DeepEqual(instance.Object["status"], stored.Object["status"]) {
		return instance, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTimeout)
	defer cancel()
	recorded, err := record(ctx, stored, instance)
	if err != nil {
		return nil, fmt.Errorf("recording status: %w", err)
	}
	return recorded, nil
}

// failures returns all errors as warnings, and the first error that is worth a retry. Errors of reading or writing a child are,
// since others may remove the cause. A failed expression isn't: it only succeeds after something that it reads has changed, which
// is an event.
func (ap *applier) failures(ctx context.Context, plan *engine.Plan) (warnings []string, first error) {
	warnings, first = ap.reportPipeline(ctx, plan)
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.Err != nil && node.Err != plan.PipelineError && !ap.inventory.isBlocked(node) {
			warnings = append(warnings, node.Err.Error())
			ap.scope.composer.record(ap.scope.request, events.Event{Warning: true, Reason: v1alpha1.ReasonChildFailed, Message: node.Err.Error()})
			if first == nil && budget.IsBusy(node.Err) {
				first = node.Err
			}
		}
	}
	late := 0
	for _, f := range ap.report.failedForGood(plan) {
		if errors.Is(f.Err, plane.ErrOutOfTime) {
			late++
			first = cmp.Or(first, plane.ErrOutOfTime)
			continue
		}
		reason, awaitsClaim := v1alpha1.ReasonChildFailed, ap.scope.awaitsClaim(f.Key.Target, f.Err)
		if awaitsClaim {
			reason = v1alpha1.ReasonClaimNotAccepted
		}
		failure := ap.scope.composer.tell(ctx, ap.scope.request, f, reason)
		if !ap.scope.awaitsOthers(plan, f) { // preflight has warned of that
			warnings = append(warnings, failure.Error())
		}
		if first == nil && (!awaitsClaim || ap.scope.isAccepted(f.Key.GroupResource)) { // krop is notified when a claim is accepted
			first = failure
		}
	}
	if late > 0 {
		warnings = append(warnings, fmt.Sprintf("the time ended before all children were written: krop writes the other %d in the background", late))
	}
	return warnings, first
}

// ensureHostNamespaces records an event for each namespace that can't be set up, and returns the last of these errors.
func (ap *applier) ensureHostNamespaces(ctx context.Context, plan *engine.Plan) (last error) {
	// A pipeline's pass only keeps cached children if it changes nothing. A missing Secret may have gone with its namespace.
	lacksSecret := slices.ContainsFunc(plan.Connections, func(node engine.NodePlan) bool {
		return node.Reference != nil && len(ap.reader.references[node.Reference.Key()].Objects) == 0
	})
	isResting := ap.scope.request.Program.Pipeline != nil && len(ap.inventory.cached()) > 0 && !lacksSecret
	if isResting && ap.writer.setup.IsEmpty(ap.scope.request.subject()) {
		return nil
	}
	for _, failure := range ap.writer.setup.Ensure(ctx, ap.scope.request.subject(), plan, ap.scope.move != nil) {
		ap.scope.composer.record(ap.scope.request, events.Event{Warning: true, Reason: v1alpha1.ReasonChildFailed, Message: failure.Error()})
		last = failure
	}
	return last
}
