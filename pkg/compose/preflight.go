package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/placement"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/consent"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Preflight checks an instance that is about to be stored, and writes nothing. It dry-runs the children level by level, and the
// children of a level in parallel. It plans each level with the results of the dry runs before. Children that are up to date are
// not dry-run.
//
// If something is wrong, the error is one Status with all findings, and a result has no instance. Otherwise the result's instance has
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
	spared := w.spareDryRun(plan)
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
	findings = withSourcesOfRepeats(w.scope.request, slices.Concat(findings, p.checkRepeats(ctx, plan), p.checkNameLengths(plan), p.checkResizes(ctx, plan)))
	if len(findings) == 0 {
		findings = p.checkLastSteps(ctx, plan)
	}
	var warnings []string
	// Finding what the user has asked for may take a second round of dry runs, so a rejected write skips it.
	if p.accepts(plan, findings) {
		p.attributeToUpdate(ctx, plan)
		// Whether data may be replaced depends on who has asked.
		var more []rejection.Finding
		more, warnings = p.checkReplacements(ctx, plan)
		refused, renamed := p.checkRenames(ctx, plan)
		findings, warnings = slices.Concat(findings, more, refused), append(warnings, renamed...)
	}
	var needed []string
	if p.accepts(plan, findings) {
		if needed, err = p.dataGuard.check(ctx, plan); err != nil {
			return &Result{Plan: plan, Seen: w.inventory.seen()}, err
		}
	}
	// This is the last check, so that a rejected write reserves nothing.
	findings = p.reserveNames(ctx, plan, findings)
	// The answer refers to the log for what it withholds.
	for _, f := range findings {
		c.report(ctx, request, f)
	}
	awaited, err := p.verdict(plan, findings)
	if err != nil {
		return &Result{Plan: plan, Seen: w.inventory.seen()}, err
	}
	result, err := p.admitted(ctx, plan, slices.Concat(ofHost, warnings, awaited))
	if err == nil {
		consent.Ask(result.Instance, needed)
		result.SparedDryRun = spared
	}
	return result, err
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
	dataGuard *dataGuard

	// before is the result of planBefore, once that was called.
	before *engine.Plan
}

func newPreflight(w *work) *preflight {
	return &preflight{
		scope: w.scope, inventory: w.inventory, ownership: w.ownership, writer: w.writer,
		report: w.report, planner: w.planner, restore: w.restore, work: w, dataGuard: &dataGuard{scope: w.scope, inventory: w.inventory},
	}
}

// planBefore is that of the work. Its dry runs are made only once.
func (p *preflight) planBefore(ctx context.Context) *engine.Plan {
	if p.before == nil {
		p.before = p.work.planBefore(ctx)
	}
	return p.before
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
	result := &Result{
		Instance: instance, Plan: plan, Seen: p.inventory.seen(), Cached: p.inventory.cached(), TakesOver: p.ownership.takesOverShared(rows),
		TakesReleased: slices.ContainsFunc(rows, p.ownership.exposesReleased),
		Warnings:      slices.Concat(warnings, p.skippedWarnings(plan), p.work.uncheckedWarnings(), notValidWarnings(rows), describeWithheld(plan)),
	}
	if p.scope.mode.previewsEdit {
		result.PlaneWarnings = p.scope.planeWarnings(p.work.reader.secretsIfComplete())
	}
	if held := p.restore.findHold(ctx, plan); held != nil {
		if p.scope.mode.listsChanges {
			result.Changes = onlyIfConfirmed(p.changes(ctx, plan, rows), rows)
		}
		return p.admitHeld(result, rows, held)
	}
	p.inventory.counter = max(p.inventory.counter, p.inventory.newestCounter()) + 1
	result.Warnings = slices.Concat(result.Warnings, p.sideEffects(rows), p.heldBackWarnings(plan, rows), p.scope.takeover.Warnings(plan))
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
				pass.Explanation{Reason: v1alpha1.ReasonNotWritten, Message: engine.Describe(*row) + " " + engine.NotWrittenYet}.PutInto(row)
			}
		}
		next = p.report.intended(plan, rows)
	}
	if err := setStatus(instance, next); err != nil {
		return nil, err
	}
	return result, nil
}

// awaitedDenials finds children that can't be created yet, since a value is missing, and that krop couldn't create later either,
// since the consumer has not accepted the claim. So the consumer learns of it at once, and not when the value arrives.
func (p *preflight) awaitedDenials(ctx context.Context, plan *engine.Plan) (findings []rejection.Finding) {
	var pending []*engine.NodePlan
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.Outcome == engine.Pending && !node.External && node.Target == v1alpha1.TargetConsumer {
			pending = append(pending, node)
		}
	}
	if len(pending) == 0 {
		return nil
	}
	unaccepted := p.scope.unaccepted(ctx)
	for _, node := range pending {
		if resource := node.GVR.GroupResource(); unaccepted.Has(resource) {
			findings = append(findings, rejection.Finding{Node: node, Key: v1alpha1.ObjectKey{Target: node.Target, GroupResource: resource}, Err: denied(resource)})
		}
	}
	return findings
}

// skippedWarnings is one warning about all children that were not dry-run, if there are any.
func (p *preflight) skippedWarnings(plan *engine.Plan) []string {
	var children []string
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if why := p.inventory.child(child.Key).skipped; why != nil && !errors.Is(why, errUnchecked) {
				children = append(children, fmt.Sprintf("%s: %v", pass.Describe(&plan.Nodes[i], child.Key), why))
			}
		}
	}
	if len(children) == 0 {
		return nil
	}
	return []string{"dry run skipped: " + engine.Truncated(strings.Join(children, "; "))}
}

// reserveNames reserves the names of a write that has no findings. It returns the findings as they are then.
func (p *preflight) reserveNames(ctx context.Context, plan *engine.Plan, findings []rejection.Finding) []rejection.Finding {
	isGuarded := !p.planner.checkedNames.IsEmpty() || readsGuarded(p.scope.request.Program)
	if !isGuarded || !p.scope.mode.isWrite || p.scope.mode.isPreview || len(findings) > 0 {
		return findings
	}
	p.planner.guardNames(ctx, plan, false)
	return p.findings(plan)
}

// onlyReadsTaken says that a finding is no reason to reject an update. The name may come from the status of a child, and then only
// changes after the update.
func (p *preflight) onlyReadsTaken(f rejection.Finding) bool {
	return p.scope.mode.awaitsClaims && f.Node.External && errors.Is(f.Err, reservation.ErrTaken)
}

// admitHost returns the plan's Host, unless a new instance takes back children on another one.
func (p *preflight) admitHost(ctx context.Context, plan *engine.Plan) (host string, warnings []string, err error) {
	if !p.scope.mode.placesInstance || plan.HostError != nil || p.scope.takeover.Record() != nil {
		return plan.Host, nil, nil
	}
	placer := placement.Placer{
		Hosts: p.scope.composer.Fleet, Planes: p.scope.composer.planes, Neighbours: p.scope.composer.Neighbours,
		Instance: p.scope.request.subject(), IsFormerChild: p.ownership.isFormerChild,
	}
	host, warnings, err = placer.Admit(ctx, plan)
	switch {
	case errors.Is(err, placement.ErrUnschedulable):
		return "", nil, placer.RejectUnschedulable(plan)
	case err != nil:
		return "", nil, reject(p.scope.request, []rejection.Finding{hostFinding(err)})
	default:
		return host, warnings, nil
	}
}

// preflightOn checks a new instance again, on the Host that has its former children.
func (c *Composer) preflightOn(ctx context.Context, request Request, host string) (*Result, error) {
	request.host = host
	result, err := c.Preflight(ctx, request)
	if err == nil {
		result.Warnings = append(result.Warnings,
			fmt.Sprintf("the instance goes to %s, where it takes back the children of an earlier instance of this name", engine.DescribeHost(host)))
	}
	return result, err
}
