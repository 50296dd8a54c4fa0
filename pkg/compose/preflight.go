package compose

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Preflight checks an instance that is about to be stored, and writes nothing. It dry-runs the children level by level, and the
// children of a level in parallel. It plans each level with the results of the dry runs before. Children that are up to date are
// not dry-run.
//
// If something is wrong, the error is one Status with all findings, and a result only has the plan. Otherwise the result's instance has
// krop's finalizer, the inventory and the status.
func (c *Composer) Preflight(ctx context.Context, request Request) (*Result, error) {
	planning := Enter(ctx, PhasePlan)
	w, err := c.begin(planning, request, modeOf(request, forPreflight))
	if err != nil {
		return nil, err
	}
	// Read the children and plan, as Apply does.
	w, plan, err := w.firstPlan(planning)
	if err != nil {
		return nil, err
	}
	p := newPreflight(w)
	ctx = Enter(ctx, PhasePreflight)
	// Take the rounds of Apply with dry runs. All later steps need their results.
	plan = w.checkAll(ctx, plan)
	if err := ctx.Err(); errors.Is(err, context.Canceled) {
		return nil, err // nobody waits for the answer
	}
	// The search for former children needs their names, which only the last plan has.
	host, ofHost, err := p.admitHost(ctx, plan)
	if err != nil {
		return &Result{Plan: plan}, err
	}
	if host != plan.Host {
		return c.preflightOn(planning, request, host)
	}
	findings := p.findings(plan)
	isTransient := func(f rejection.Finding) bool { return plane.IsTransient(f.Err) }
	isFinal := len(findings) > 0 && !slices.ContainsFunc(findings, isTransient)
	// No later pass corrects a rejection, so it must not rest on a cached child that is outdated.
	if isFinal && ctx.Err() == nil && !w.reader.confirm(ctx, w.reader.unconfirmed()) {
		request.Seen, request.isLive = nil, true
		return c.Preflight(planning, request)
	}
	// Pending children have had no dry run, which would have shown a missing claim.
	if !w.scope.mode.awaitsClaims {
		findings = append(findings, p.awaitedDenials(ctx, plan)...)
	}
	var warnings []string
	// Finding what the user has asked for may take a second round of dry runs, so a rejected write skips it.
	if p.accepts(plan, findings) {
		p.attributeToUpdate(ctx, plan)
		// Whether data may be replaced depends on who has asked.
		var more []rejection.Finding
		more, warnings = p.checkReplacements(ctx, plan)
		findings = append(findings, more...)
	}
	// This is the last check, so that a rejected write reserves nothing.
	findings = p.reserveNames(ctx, plan, findings)
	// The answer refers to the log for what it withholds.
	for _, f := range findings {
		c.report(ctx, request, f)
	}
	awaited, err := p.verdict(plan, findings)
	if err != nil {
		return &Result{Plan: plan}, err
	}
	return p.admitted(ctx, plan, slices.Concat(ofHost, warnings, awaited))
}

// preflight judges the dry runs of a work: it rejects the request, or returns the instance to store.
type preflight struct {
	scope     *scope
	inventory *inventory
	ownership *ownership
	writer    *writer
	report    *report
	planner   *planner
	restore   *restore
	work      *work
}

func newPreflight(w *work) *preflight {
	return &preflight{
		scope: w.scope, inventory: w.inventory, ownership: w.ownership, writer: w.writer,
		report: w.report, planner: w.planner, restore: w.restore, work: w,
	}
}

// checkAll dry-runs the children, and returns the plan that follows from the results.
func (w *work) checkAll(ctx context.Context, plan *engine.Plan) *engine.Plan {
	for next := w.next(plan); (len(next) > 0 || w.planner.retriesWithStatus(plan)) && !w.planner.stopsAt(plan, w.inventory.isBlocked); next = w.next(plan) {
		for _, done := range composing.InParallel(ctx, next, func(ctx context.Context, a attempt) attempt { return w.writer.check(ctx, plan, a) }) {
			w.recordAttempt(plan, done)
		}
		plan = w.planner.plan(ctx)
	}
	return plan
}

// stopsAt says whether this is the last plan, since it exceeds a limit whatever further calls show. They can only affect the nodes
// that mayChange selects.
func (p *planner) stopsAt(plan *engine.Plan, mayChange func(*engine.NodePlan) bool) (isOver bool) {
	if !p.scope.mode.stopsAtLimits {
		return false
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if mayChange(node) && node.Outcome != engine.Pending {
			return false // it may take less in the next plan
		}
		if node.Outcome == engine.Failed {
			over, is := errors.AsType[*budget.Over](node.Err)
			isOver = isOver || is && over.Answer == budget.Invalid
		}
	}
	return isOver
}

func (w *writer) check(ctx context.Context, plan *engine.Plan, a attempt) attempt {
	if a.child.Observed == nil {
		if a.err = w.scope.request.reserve(a.child.Key); a.err != nil {
			return a
		}
	}
	a = w.writeChild(ctx, a)
	if a.err = skipped(plan, a.node, a.err); errors.Is(a.err, errNamespaceToCome) {
		a.answer, a.err = w.checkElsewhere(ctx, a)
	}
	if a.err == nil && a.child.Observed == nil {
		a.answer = a.withFormerStatus(withoutServerFields(a.answer))
	}
	return a
}

// withoutServerFields removes the fields from a dry run's result that only a real write determines.
func withoutServerFields(answer *unstructured.Unstructured) *unstructured.Unstructured {
	out := answer.DeepCopy()
	for _, field := range []string{"uid", "resourceVersion", "creationTimestamp", "selfLink", "managedFields"} {
		unstructured.RemoveNestedField(out.Object, "metadata", field)
	}
	unstructured.RemoveNestedField(out.Object, "status")
	return out
}

// findings are all reasons not to store the instance.
func (p *preflight) findings(plan *engine.Plan) []rejection.Finding {
	var findings []rejection.Finding
	if p.scope.request.NamespaceDenied != nil {
		key := v1alpha1.ObjectKey{Target: v1alpha1.TargetConsumer, GroupResource: namespaces, Name: p.scope.request.Instance.GetNamespace()}
		findings = append(findings, rejection.Finding{Key: key, Err: p.scope.request.NamespaceDenied})
	}
	if plan.HostError != nil {
		findings = append(findings, rejection.Finding{Err: plan.HostError})
	}
	if plan.PipelineError != nil {
		findings = append(findings, rejection.Finding{Err: plan.PipelineError})
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.Err != nil && node.Err != plan.HostError && node.Err != plan.PipelineError && !p.inventory.isBlocked(node) && p.blames(node.Outcome, node.Err) {
			findings = append(findings, rejection.Finding{Node: node, Err: node.Err})
		}
	}
	for _, failed := range p.report.failedForGood(plan) {
		if !p.scope.awaitsClaim(failed.Key.Target, failed.Err) && !p.onlyReadsTaken(failed) {
			findings = append(findings, failed)
		}
	}
	if len(p.inventory.unsettled) > 0 {
		return findings // what status expressions read may change
	}
	for _, failure := range rejection.ExpressionErrors(plan.StatusError) {
		if failure.Node == "" && p.blames(engine.Desired, failure) {
			findings = append(findings, rejection.Finding{Err: failure})
		}
	}
	return findings
}

// blames says whether a failed expression is a reason to reject this write. A failed template always is. A readyWhen or status
// expression may have failed because of what a child's controller has written. If it reads no field of the instance, the user can't
// correct it by changing the instance, so that krop doesn't reject updates for it.
func (p *preflight) blames(outcome engine.Outcome, failure *engine.ExpressionError) bool {
	isUpdate := slices.ContainsFunc(p.inventory.rows, func(row v1alpha1.ComposedResource) bool { return row.UID != "" })
	return outcome == engine.Failed || len(failure.Fields) > 0 || !isUpdate
}

// admitted returns the result of a preflight without findings. For a dry run, it has the status that the instance would have after
// all children are applied. Otherwise it has the status until then.
func (p *preflight) admitted(ctx context.Context, plan *engine.Plan, warnings []string) (*Result, error) {
	instance := p.scope.request.Instance.DeepCopy()
	if !slices.Contains(instance.GetFinalizers(), v1alpha1.Finalizer) {
		instance.SetFinalizers(append(instance.GetFinalizers(), v1alpha1.Finalizer))
	}
	rows := p.report.describeRows(plan)
	result := &Result{Instance: instance, Plan: plan, Seen: p.inventory.seen(), Cached: p.inventory.cached(), Warnings: slices.Concat(warnings, p.skippedWarnings(plan), notValidWarnings(rows))}
	if held := p.restore.findHold(ctx, plan); held != nil {
		if p.scope.mode.listsChanges {
			result.Changes = onlyIfConfirmed(p.changes(ctx, plan, rows), rows)
		}
		return p.admitHeld(result, rows, held)
	}
	p.inventory.counter = max(p.inventory.counter, p.inventory.newestCounter()) + 1
	result.Warnings = slices.Concat(result.Warnings, p.sideEffects(rows), p.ownership.borrowingWarnings(rows), p.scope.takeover.Warnings(plan))
	var next status
	if p.scope.mode.isPreview {
		next, result.Warnings = p.report.status(plan, rows), append(result.Warnings, pipelineWarnings(plan)...)
		if p.scope.mode.listsChanges {
			result.Changes = p.changes(ctx, plan, rows)
		}
	} else {
		for i := range rows {
			row := &rows[i]
			if row.Name != "" && p.inventory.isToBeWritten(*row) && (row.State == v1alpha1.StateApplied || row.State == v1alpha1.StateReady) {
				row.State, row.WaitingFor = v1alpha1.StatePending, ""
				composing.Explanation{Reason: v1alpha1.ReasonNotWritten, Message: engine.Describe(*row) + " " + engine.NotWrittenYet}.PutInto(row)
			}
		}
		next = p.report.intended(plan, rows)
	}
	if err := setStatus(instance, next); err != nil {
		return nil, err
	}
	return result, nil
}

// isToBeWritten says whether the row describes the result of a dry run. The request may end before the child is written, and
// until then the stored instance must not count as ready.
func (inv *inventory) isToBeWritten(row v1alpha1.ComposedResource) bool {
	return inv.child(row.Key()).attempts > 0
}
