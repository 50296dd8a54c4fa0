package kro

import (
	"context"
	"slices"
	"time"

	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"

	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// slotCost is what a plan may spend before it needs a CPU slot, in units of cost: some two milliseconds. Most plans cost
	// less as a whole, and never wait for one.
	slotCost = 20_000
	// slotTime is the same in time, for what takes longer than it costs.
	slotTime = 5 * time.Millisecond
	// clockInterval is the number of calls between two looks at the clock, which takes as long as a call.
	clockInterval = 64
)

// planTime limits the evaluation of a plan, without the time in which it waits for a CPU slot.
var planTime = time.Duration(budget.PlanSeconds.Default) * time.Second

// meter is the remaining budget of an evaluation: of cost, size and time. It also takes care that the evaluations of all tenants
// take turns: whoever needs more than slotCost or slotTime has to have a CPU slot, and to wait for another one after as much again.
type meter struct {
	limits Limits
	tenant string
	// expression is the budget of the current expression, plan that of all of them.
	expression, plan int
	// rendered and projected are the remaining bytes of children and status.
	rendered, projected int
	// left is the remaining time at since, when the clock was started.
	left  time.Duration
	since time.Time
	// untilSlot is what may be spent before a CPU slot is needed, or another one. leave gives it back; nil without one.
	untilSlot int
	leave     func()
	// calls counts calls of take.
	calls int
	// stopped is why spend has stopped an expression.
	stopped error
	// abandoned is asked before each CPU slot; may be nil.
	abandoned func() bool
	// args is the stack of the arguments of running calls, so that a call allocates none.
	args []ref.Val
}

func newMeter(limits Limits, tenant string) meter {
	return meter{
		limits:     limits,
		tenant:     tenant,
		expression: limits.Of(budget.ExpressionCost),
		plan:       limits.Of(budget.PlanCost),
		rendered:   limits.Of(budget.RenderedBytes),
		projected:  maxValue,
		left:       planTime,
		untilSlot:  slotCost,
	}
}

// next resets the budget of the expression.
func (m *meter) next() { m.expression = m.limits.Of(budget.ExpressionCost) }

// start starts the clock.
func (m *meter) start() { m.since = time.Now() }

// stop stops the clock and gives up the CPU slot. What follows has to take another one before it spends anything.
func (m *meter) stop() {
	m.left -= time.Since(m.since)
	if m.leave != nil {
		m.leave()
		m.leave, m.untilSlot = nil, 0
	}
}

// checkTime fails when the time of the plan is over.
func (m *meter) checkTime() error {
	if m.left <= 0 {
		return m.limits.More(budget.PlanSeconds)
	}
	return nil
}

// spend charges an expression. If a budget is exceeded, it panics with the error that CEL returns to the caller.
func (m *meter) spend(cost int) {
	if m == nil {
		return
	}
	if m.expression -= cost; m.expression < 0 {
		m.stopped = m.limits.More(budget.ExpressionCost)
	} else {
		m.stopped = m.take(cost)
	}
	if m.stopped != nil {
		panic(interpreter.EvalCancelledError{Message: m.stopped.Error(), Cause: interpreter.CostLimitExceeded})
	}
}

// take charges work that isn't part of an expression.
func (m *meter) take(cost int) error {
	m.plan -= cost
	m.untilSlot -= cost
	if m.calls++; m.calls%clockInterval == 0 && !m.since.IsZero() && time.Since(m.since) > slotTime {
		m.untilSlot = -1
	}
	switch {
	case m.plan < 0:
		return m.limits.More(budget.PlanCost)
	case m.untilSlot < 0:
		return m.renewSlot()
	default:
		return nil
	}
}

// renewSlot gives the slot to whoever waits for one, and waits for another.
func (m *meter) renewSlot() error {
	m.stop()
	defer m.start()
	if err := m.checkTime(); err != nil {
		return err
	}
	if m.abandoned != nil && m.abandoned() {
		return m.limits.More(budget.CPUSeconds)
	}
	m.untilSlot = slotCost
	var err error
	m.leave, err = budget.CPU.Acquire(context.Background(), m.tenant)
	return err
}

// render charges bytes of children.
func (m *meter) render(size int) error {
	if m.rendered -= size; m.rendered < 0 {
		return m.limits.More(budget.RenderedBytes)
	}
	return m.take(size / bytesPerUnit)
}

// project charges bytes of the status.
func (m *meter) project(size int) error {
	if m.projected -= size; m.projected < 0 {
		return tooLarge(maxValue + 1)
	}
	return m.take(size / bytesPerUnit)
}

// pushArgs returns room for the arguments of a call, until popArgs.
func (m *meter) pushArgs(count int) []ref.Val {
	if m == nil {
		return make([]ref.Val, count)
	}
	below := len(m.args)
	m.args = slices.Grow(m.args, count)[:below+count]
	return m.args[below:]
}

func (m *meter) popArgs(count int) {
	if m != nil {
		below := len(m.args) - count
		clear(m.args[below:]) // they may be large
		m.args = m.args[:below]
	}
}

// meterOf finds the meter in the scope, which is below the frames of loops. It is nil in tests without an evaluation.
func meterOf(frame *interpreter.ExecutionFrame) *meter {
	for activation := interpreter.Activation(frame); activation != nil; activation = activation.Parent() {
		if frame, ok := activation.(*interpreter.ExecutionFrame); ok {
			activation = frame.Unwrap()
		}
		if scope, ok := activation.(*scope); ok {
			return &scope.evaluation.meter
		}
	}
	return nil
}
