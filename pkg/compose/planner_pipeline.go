package compose

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

const (
	// MinTTL is the least time after which a pipeline runs again without an event. Consumers can set the TTL of some functions.
	MinTTL = time.Minute
	// maxCalls is how often one Preflight or Apply runs the pipeline, plus once for each node. Each call may add children that need those
	// of the call before.
	maxCalls = 32
	// maxChanges is how often answers may change an object, or drop objects, only because the answer before was written.
	maxChanges = 3
	// maxReported bounds the memory of the results that were reported, at some 150 bytes for each instance.
	maxReported = 1 << 16
)

// calls is what a work knows of the pipeline.
type calls struct {
	replies map[string]engine.Reply
	// status has the author's fields that functions get before these are stored.
	status map[string]any
	// statusRetries counts the plans that retriesWithStatus has asked for.
	statusRetries int
	// statusRounds is how many more plans refreshStatus may ask for.
	statusRounds int
	// adoptions are the objects that are in the place of produced children, and that the instance may take.
	adoptions map[string]engine.Adoption
	// stopped is the reply to all further calls: a function is down, or its output doesn't settle.
	stopped error
	// acceptsEmpty says that the update has caused an empty answer. It is only known once triedEmpty is set.
	acceptsEmpty, triedEmpty bool
	// compares says that the answers are compared with those for another state of the instance, to find what an update has caused. A
	// cached one may be from before the function has changed.
	compares bool

	// last is the last answer, and observed are the keys of the children that its call had.
	last     *engine.Answer
	observed []string
	// changes counts how often each object has changed while no child was added, and drops the answers that lack an object of the one before.
	changes map[string]int
	drops   int
}

func (p *planner) planInput() engine.PlanInput {
	input := engine.PlanInput{
		Observed: p.inventory.observed, Read: p.reader.references, Replies: p.calls.replies, Status: p.calls.status, AcceptEmpty: p.calls.acceptsEmpty,
		Host: p.scope.request.host, Before: p.scope.request.Before, DryRun: p.scope.mode.checksOnly, StandIns: p.inventory.standIns(),
		Installed: p.reader.installed, Found: workloadsIn(p.inventory.readings),
	}
	if p.scope.mode.deletes {
		input.Deleting = p.inventory.rows
		return input
	}
	if p.scope.request.Program.Pipeline == nil {
		input.Adoptions = p.inventory.inTheirPlaces()
		return input
	}
	maps.DeleteFunc(p.calls.adoptions, func(_ string, a engine.Adoption) bool { return p.inventory.child(a.Child).foreign != a.Object })
	input.Adoptions = p.calls.adoptions
	if p.scope.takeover.Identity != nil {
		wanted := slices.DeleteFunc(slices.Clone(p.inventory.stored), fate.IsLeaving)
		input.Adoptions = p.scope.takeover.Adoptions(wanted, p.inventory.rows, p.inventory.observed)
		maps.Copy(input.Adoptions, p.calls.adoptions)
	}
	if record := p.scope.takeover.Record(); record != nil {
		input.HandedDetails = record.Details
	}
	for i := range p.inventory.rows {
		row := &p.inventory.rows[i]
		if state := p.inventory.children[row.Key()]; row.UID != "" && state != nil && state.err != nil && state.live == nil {
			input.Unread = append(input.Unread, row.Key())
		}
	}
	return input
}

// followPipeline runs the plan's call, finds objects that functions have yet to see, or finds out whether an empty answer is wanted. It says
// whether a new plan is needed.
func (p *planner) followPipeline(ctx context.Context, plan *engine.Plan) bool {
	switch {
	case p.scope.request.Instance.GetDeletionTimestamp() != nil:
		return false
	case plan.Call != nil:
		if p.calls.replies == nil {
			p.calls.replies, p.calls.changes, p.calls.adoptions = map[string]engine.Reply{}, map[string]int{}, map[string]engine.Adoption{}
		}
		p.calls.replies[plan.Call.Hash] = p.call(ctx, plan.Call)
		return true
	case p.noteAdoptions(plan), p.refreshStatus(plan), p.recoversStatus(plan), p.stopsForHanded(plan):
		return true
	case isEmptyAnswer(plan) && p.scope.mode.isUpdate && !p.calls.triedEmpty:
		p.calls.triedEmpty = true
		switch earlier := p.trials.planBefore(ctx); {
		case earlier == nil, isEmptyAnswer(earlier):
		case isUnavailable(earlier):
			p.stop(earlier.PipelineError.Cause)
		default:
			p.calls.acceptsEmpty = true
		}
		return true
	default:
		return false
	}
}

// noteAdoptions finds the objects that produced children would take over, and says whether one is new. The functions took such a child for
// missing, and may have given it a new password. They never see an object that the instance may not take.
func (p *planner) noteAdoptions(plan *engine.Plan) (found bool) {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if !node.Produced {
			continue
		}
		for _, child := range node.Children {
			_, known := p.calls.adoptions[child.ProducedKey]
			if try := p.inventory.attemptOf(node, child); !known && try.foreign != nil && p.ownership.adoptable(try) {
				p.calls.adoptions[child.ProducedKey], found = engine.Adoption{Child: child.Key, Object: try.foreign}, true
			}
		}
	}
	return found
}

func isEmptyAnswer(plan *engine.Plan) bool {
	return plan.PipelineError != nil && errors.Is(plan.PipelineError, engine.ErrEmptyAnswer)
}

func isUnavailable(plan *engine.Plan) bool {
	return plan.PipelineError != nil && engine.IsUnavailable(plan.PipelineError)
}

// stop makes all further plans fail.
func (p *planner) stop(err error) {
	p.calls.stopped = err
	clear(p.calls.replies)
}

func (p *planner) call(ctx context.Context, call *engine.Call) engine.Reply {
	if p.calls.stopped != nil {
		return engine.Reply{Err: p.calls.stopped}
	}
	call.Fresh = p.calls.compares || p.scope.mode.checksOnly && p.scope.mode.isUpdate
	answer, err := p.scope.composer.run(ctx, p.scope.request, call)
	if err == nil {
		err = p.calls.checkSettling(call, answer, maxCalls+len(p.scope.request.Program.Nodes))
	}
	if engine.IsUnavailable(err) || errors.As(err, new(unsettledOutput)) {
		p.calls.stopped = err
	}
	for _, state := range p.inventory.children { // attempts only count against one answer
		if state.settled != "" {
			state.attempts = min(state.attempts, 1)
		}
	}
	return engine.Reply{Answer: answer, Err: err}
}

// unsettledOutput is the error of a pipeline that answers each write with another one.
type unsettledOutput struct{ *engine.BadAnswerError }

func (e unsettledOutput) Unwrap() error { return e.BadAnswerError }

func doesNotSettle(why string) error {
	return unsettledOutput{&engine.BadAnswerError{Message: "its output does not settle: " + why}}
}

// checkSettling compares an answer with the one before.
func (c *calls) checkSettling(call *engine.Call, answer *engine.Answer, limit int) error {
	last, observed := c.last, slices.Sorted(maps.Keys(call.Children))
	hasSameChildren := slices.Equal(observed, c.observed)
	if c.last, c.observed = answer, observed; last == nil {
		return nil
	}
	dropped := false
	for _, key := range slices.Sorted(maps.Keys(last.Objects)) {
		next, kept := answer.Objects[key]
		if dropped = dropped || !kept; !kept || !hasSameChildren || reflect.DeepEqual(next.Object, last.Objects[key].Object) {
			continue
		}
		if c.changes[key]++; c.changes[key] >= maxChanges {
			return doesNotSettle(fmt.Sprintf("object %q differs in each answer. Take random values and times from the observed object once it exists", key))
		}
	}
	if dropped {
		c.drops++
	}
	if c.drops >= maxChanges {
		return doesNotSettle("each answer has other keys")
	}
	if len(c.replies) >= limit {
		return doesNotSettle(fmt.Sprintf("it still changes after %d calls", limit))
	}
	return nil
}

// stopsForHanded stops the pipeline if its answer would leave a running resource for a new one, and says whether it has.
func (p *planner) stopsForHanded(plan *engine.Plan) bool {
	if p.calls.stopped != nil {
		return false
	}
	err := p.scope.takeover.CheckAnswer(plan)
	if err != nil {
		p.stop(err)
	}
	return err != nil
}
