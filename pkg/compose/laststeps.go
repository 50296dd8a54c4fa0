package compose

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/deletionwait"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload"
)

// lastSteps creates the resources with beforeDeletion, and finds out how they have ended. Each runs once, since its row is stored before
// it is created, its name is the same in each pass, and the outcome is stored before any child is deleted.
type lastSteps struct {
	work        *work
	composition v1alpha1.Composition
	// ending are the steps' children that somebody has deleted, and that a finalizer still holds.
	ending sets.Set[v1alpha1.ObjectKey]
}

func newLastSteps(c *Composer, request Request, mode mode, composition v1alpha1.Composition) *lastSteps {
	request.Instance, request.Seen, request.Cached, request.Names, request.Reads = asDeleted(request.Instance), nil, nil, nil, nil
	mode.deletes = true
	w := newWork(&scope{composer: c, request: request, mode: mode, revision: request.Program.Revision}, composition)
	w.inventory.setInventory(append([]v1alpha1.ComposedResource{}, composition.Resources...))
	return &lastSteps{work: w, composition: composition, ending: sets.New[v1alpha1.ObjectKey]()}
}

func isStep(node engine.Node) bool { return node.BeforeDeletion > 0 }

// pendingSteps is the status of a living instance's steps; nil if it has none.
func pendingSteps(program *engine.Program) *v1alpha1.BeforeDeletionStatus {
	if !slices.ContainsFunc(program.Nodes, isStep) {
		return nil
	}
	return &v1alpha1.BeforeDeletionStatus{Phase: v1alpha1.BeforeDeletionPending}
}

// check dry-runs the steps with the objects of another work, as far as their values are known. living is that work's plan.
func (s *lastSteps) check(ctx context.Context, of *work, living *engine.Plan) (findings []rejection.Finding) {
	w := s.work
	maps.Copy(w.inventory.observed, of.inventory.observed)
	maps.Copy(w.reader.references, of.reader.references)
	plan := s.plan(ctx)
	for _, done := range pass.InParallel(ctx, s.unwritten(plan), func(ctx context.Context, a attempt) attempt { return w.writer.check(ctx, living, a) }) {
		// After a restore, a living instance may find the object that its step had created.
		if done.err != nil && !isSkipped(done.err) && !apierrors.IsAlreadyExists(done.err) {
			w.inventory.child(done.child.Key).err = w.reader.redactedError(done)
		}
	}
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.BeforeDeletion > 0 && node.Outcome == engine.Failed {
			findings = append(findings, rejection.Finding{Node: node, Err: node.Err})
		}
		for _, child := range node.Children {
			if err := w.inventory.child(child.Key).err; err != nil && !isWorthWaiting(err) {
				findings = append(findings, rejection.Finding{Node: node, Key: child.Key, Err: err})
			}
		}
	}
	return findings
}

// isWorthWaiting says whether an error may pass before the timeout.
func isWorthWaiting(err error) bool {
	var answer apierrors.APIStatus
	isQuota := errors.As(err, &answer) && rejection.ReasonOfAnswer(answer.Status()) == v1alpha1.ReasonQuotaExceeded
	isOutage := plane.IsTransient(err) && !errors.Is(err, plane.ErrHostGone)
	return isQuota || isOutage || budget.IsBusy(err) || errors.Is(err, context.Canceled)
}

func (s *lastSteps) plan(ctx context.Context) *engine.Plan {
	plan := s.work.planner.readAndPlan(ctx)
	for _, a := range s.unwritten(plan) { // the others' objects are those that were read
		s.work.planner.setMarks(&engine.Plan{Nodes: []engine.NodePlan{onlyWith(a)}})
	}
	s.work.planner.protectSetup(plan)
	return plan
}

func onlyWith(a attempt) engine.NodePlan {
	node := *a.node
	node.Children = []engine.Child{a.child}
	return node
}

// unwritten are attempts that only create: no step takes over an object, least of all the result of an earlier instance.
func (s *lastSteps) unwritten(plan *engine.Plan) (attempts []attempt) {
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			row := s.work.inventory.row(child.Key)
			if child.Observed == nil && s.work.inventory.child(child.Key).err == nil && (row == nil || row.UID == "") {
				attempts = append(attempts, attempt{node: &plan.Nodes[i], child: child})
			}
		}
	}
	return attempts
}

// run takes the steps as far as they can go now, and stores their status. The error means that it could not be stored.
func (s *lastSteps) run(ctx context.Context, statuses StatusWriter) (*Result, error) {
	w, request := s.work, s.work.scope.request
	started := cmp.Or(s.composition.BeforeDeletion.StartedAt, new(metav1.Now().Rfc3339Copy()))
	s.composition.BeforeDeletion = &v1alpha1.BeforeDeletionStatus{Phase: v1alpha1.BeforeDeletionRunning, StartedAt: started}
	if request.Program.TeardownOnly {
		s.fail("the blueprint does not compile any more")
		return s.store(ctx, statuses, nil)
	}
	if revision := request.Program.Revision; revision != s.composition.GraphRevision && revision != s.composition.PendingRevision {
		s.await("the instance's revision can't be loaded", v1alpha1.DefaultBeforeDeletionTimeout)
		return s.store(ctx, statuses, nil)
	}
	if err := s.read(ctx); err != nil {
		return s.store(ctx, statuses, err)
	}
	plan := s.plan(ctx)
	if next := s.unwritten(plan); len(next) > 0 && s.composition.BeforeDeletion.IsOpen() {
		_ = s.judge(plan) // the attempts below decide about a retry
		if stored, err := s.store(ctx, statuses, nil); err != nil || !s.composition.BeforeDeletion.IsOpen() {
			return stored, err
		}
		for _, done := range pass.InParallel(ctx, next, w.writer.writeChild) {
			s.record(done)
		}
		plan = s.plan(ctx)
	}
	result, err := s.store(ctx, statuses, s.judge(plan))
	if err == nil && s.composition.BeforeDeletion.IsOpen() {
		result.Unready = s.unready(plan)
	}
	return result, err
}

// unready has the steps whose Pods are worth checking. The next pass puts their cause into the row, and so into a failure.
func (s *lastSteps) unready(plan *engine.Plan) workload.Instance {
	scope := s.work.scope
	rows := slices.DeleteFunc(slices.Clone(s.composition.Resources), func(row v1alpha1.ComposedResource) bool {
		node := plan.Node(v1alpha1.NodeID(row.ID))
		return node == nil || node.BeforeDeletion == 0
	})
	return workload.Instance{
		Key: scope.request.instanceKey(), Host: scope.request.hostKey(), Planes: scope.composer.planes, Children: s.work.report.diagnoser(plan).Unready(rows),
	}
}

// read reads the children outside of the consumer's workspace, without a cache: a step that it missed would be created again.
func (s *lastSteps) read(ctx context.Context) error {
	w := s.work
	rows := slices.DeleteFunc(named(w.inventory.rows), func(row v1alpha1.ComposedResource) bool {
		return row.Target == v1alpha1.TargetConsumer || fate.IsLeaving(row)
	})
	for _, r := range pass.InParallel(ctx, rows, func(ctx context.Context, row v1alpha1.ComposedResource) reading {
		return w.reader.readChild(ctx, row, 0)
	}) {
		switch {
		case r.err == nil && w.scope.request.owns(r.row, r.object):
			s.observe(r)
		case r.err == nil, plane.IsGone(r.err):
		default:
			problem := w.scope.composer.report(ctx, w.scope.request, rejection.Finding{Node: nodeOf(r.row), Key: r.key, Err: r.err})
			if isWorthWaiting(r.err) {
				s.await(problem.Error(), s.longestTimeout())
				return problem
			}
			s.fail(problem.Error())
			return problem
		}
	}
	return nil
}

// observe shows a child as it was before its deletion. A Job that has finished may be cleaned up at once.
func (s *lastSteps) observe(r reading) {
	if isTerminating(r.object) {
		s.ending.Insert(r.key)
		r.object.SetDeletionTimestamp(nil)
		r.object.SetGeneration(0)
	}
	s.work.inventory.child(r.key).live, s.work.inventory.observed[r.key] = r.object, r.object
}

func (s *lastSteps) record(a attempt) {
	w := s.work
	switch found := a.found; {
	case a.err == nil:
		s.observe(reading{key: a.child.Key, object: a.answer})
	case found != nil && found.err == nil && w.scope.request.owns(v1alpha1.ComposedResource{Target: a.node.Target}, found.object): // another replica was quicker
		s.observe(*found)
	default:
		w.inventory.child(a.child.Key).err = w.reader.redactedError(a)
	}
}

func (s *lastSteps) longestTimeout() (longest time.Duration) {
	for _, node := range s.work.scope.request.Program.Nodes {
		longest = max(longest, node.BeforeDeletion)
	}
	return longest
}

// judge puts the steps' rows into the inventory, and derives the phase from them. It returns an error that is worth a retry.
func (s *lastSteps) judge(plan *engine.Plan) (retry error) {
	w, status := s.work, s.composition.BeforeDeletion
	status.Phase, status.Message = v1alpha1.BeforeDeletionSkipped, ""
	for _, row := range w.report.describeRows(plan) {
		node := plan.Node(v1alpha1.NodeID(row.ID))
		if node == nil || node.BeforeDeletion == 0 || fate.IsLeaving(row) {
			continue
		}
		s.put(row)
		err := w.inventory.child(row.Key()).err
		if node.Err != nil {
			err = node.Err
		}
		switch why := row.ID + ": " + cmp.Or(row.Message, "is not ready"); {
		case row.State == v1alpha1.StateIgnored:
		case row.State == v1alpha1.StateReady:
			s.advance(v1alpha1.BeforeDeletionSucceeded)
		case row.State == v1alpha1.StateUnhealthy, err != nil && !isWorthWaiting(err):
			s.fail(why)
		case s.ending.Has(row.Key()):
			s.fail(engine.Describe(row) + " was deleted before it had finished")
		default:
			s.await(why, node.BeforeDeletion)
			retry = cmp.Or(retry, err)
		}
	}
	w.inventory.setInventory(slices.Clone(s.composition.Resources))
	return retry
}

// put replaces the row of the same child, or that of its node without one.
func (s *lastSteps) put(row v1alpha1.ComposedResource) {
	rows := s.composition.Resources
	i := slices.IndexFunc(rows, func(old v1alpha1.ComposedResource) bool {
		return old.ID == row.ID && (old.Name == "" || old.Key() == row.Key())
	})
	s.composition.Resources = slices.Clone(rows)
	if i < 0 {
		s.composition.Resources = append(s.composition.Resources, row)
	} else {
		s.composition.Resources[i] = row
	}
}

// phaseOrder says which of several steps decides: the later one here.
var phaseOrder = []v1alpha1.BeforeDeletionPhase{
	v1alpha1.BeforeDeletionSkipped, v1alpha1.BeforeDeletionSucceeded, v1alpha1.BeforeDeletionRunning, v1alpha1.BeforeDeletionFailed,
}

// advance says whether the phase is this one afterwards.
func (s *lastSteps) advance(to v1alpha1.BeforeDeletionPhase) bool {
	status := s.composition.BeforeDeletion
	if slices.Index(phaseOrder, to) > slices.Index(phaseOrder, status.Phase) {
		status.Phase, status.Message = to, ""
	}
	return status.Phase == to
}

func (s *lastSteps) fail(why string) {
	if status := s.composition.BeforeDeletion; s.advance(v1alpha1.BeforeDeletionFailed) && status.Message == "" {
		status.Message = engine.Truncated(why)
	}
}

func (s *lastSteps) await(why string, timeout time.Duration) {
	status := s.composition.BeforeDeletion
	end := status.StartedAt.Add(timeout)
	if time.Now().After(end) {
		s.fail(fmt.Sprintf("timed out after %s: %s", timeout, why))
	} else if s.advance(v1alpha1.BeforeDeletionRunning) && status.Message == "" {
		status.Message = deletionwait.OfStep(why, end)
	}
}

// store holds the instance in the same write that records a failure. Its teardown then leaves all data as it is.
func (s *lastSteps) store(ctx context.Context, statuses StatusWriter, retry error) (*Result, error) {
	scope, failure := s.work.scope, s.composition.BeforeDeletion.Failure()
	if failure != "" {
		s.composition.Hold, retry = scope.request.holdToken(s.composition.Counter), nil
	}
	stored, err := recordStatus(ctx, statuses, scope.request.Instance, deletingStatus(scope.request.Instance, s.composition, false))
	if err != nil {
		return nil, err
	}
	scope.request.Instance = stored
	if failure != "" {
		logger(ctx, scope.request).Info("beforeDeletion has failed, so the instance's data stays", "err", failure)
		scope.composer.record(scope.request, events.Event{Warning: true, Reason: v1alpha1.ReasonBeforeDeletionFailed, Message: "its data stays, and applying it again takes that back: " + failure})
	}
	return &Result{Instance: stored, Err: retry}, nil
}
