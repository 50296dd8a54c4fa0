package histories

import (
	"slices"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// position is the end of a history. It is never changed.
type position struct {
	*state
	backup, oldest *state
	judge          judge.Judge
	names          judge.Names

	previous *position // nil at the beginning
	history  history
	// move is the last one. The other fields say what came of it.
	move       move
	transition *transition
	writes     []write
	violations []judge.Violation
}

// begin creates the instance.
func (g *graph) begin() *position {
	empty := g.stateAfter(g.world.began, nil, g.world.offer)
	t := g.run(empty, applying(judge.File{}), false)
	return &position{state: t.after, backup: t.after, oldest: empty, transition: t, writes: t.writes}
}

// next returns nil if the move can't be made. A crash leaves the first writes of the event, and nothing in krop's memory.
func (g *graph) next(p *position, m move) *position {
	a := m.event.action(p)
	if a == nil || !g.world.shape.has(m.event) {
		return nil
	}
	t := g.run(p.state, a, m.lags)
	n := &position{
		state: t.after, backup: p.backup, oldest: p.oldest,
		previous: p, history: append(slices.Clip(p.history), m), move: m, transition: t, writes: t.writes,
	}
	if a.backsUp {
		n.backup = p.state
	}
	if m.crashAfter > 0 {
		if !slices.Contains(t.crashPoints(), m.crashAfter) {
			return nil
		}
		n.writes = t.writes[:m.crashAfter]
		n.state = g.stateAfter(t.began, n.writes, t.after.offer)
	}
	restless := t.restless
	if m.crashAfter > 0 && !m.unfinished {
		recovery := g.run(n.state, &restart, false)
		n.state, n.writes, restless = recovery.after, slices.Concat(n.writes, recovery.writes), recovery.restless
	}
	g.judge(n, judge.Step{
		Request: a.request, File: a.file, Consents: a.consents, HasOutage: a.hasOutage, BacksUp: a.backsUp, Rejected: t.answer != nil, Before: p.view, After: n.view,
		Sizes: sizesIn(n.writes), Runs: runsIn(t.began, n.writes), Unfinished: m.unfinished, Who: a.who, Edition: a.edition, Warnings: t.warnings,
		UsesBackup: a.usesBackup,
	})
	if restless {
		n.violations = append(n.violations, judge.Restless)
	}
	return n
}

// judge notes the violations of the step that has led to a position.
func (g *graph) judge(n *position, step judge.Step) {
	var ofNames []judge.Violation
	if g.world.shape.isOutside {
		n.names, ofNames = n.previous.names.Next(step)
	}
	if step.Who != judge.Production { // the other rules are about this instance alone
		step.Request = judge.Nothing
	}
	n.judge, n.violations = n.previous.judge.Next(step)
	n.violations = slices.Compact(slices.Sorted(slices.Values(append(n.violations, ofNames...))))
}

// follow makes the moves up to the first violation. It returns nil if one of them can't be made.
func (g *graph) follow(p *position, moves history) *position {
	for _, m := range moves {
		p = g.next(p, m)
		if p == nil || len(p.violations) > 0 {
			break
		}
	}
	return p
}

// conclude ends the pause, the lag and the waits, so that the judge sees what they have put off.
func (g *graph) conclude(p *position) *position {
	for _, name := range []string{"resume", "catch-up", "ready", "save"} {
		if len(p.violations) > 0 {
			break
		}
		if n := g.next(p, move{event: eventNamed(name)}); n != nil {
			p = n
		}
	}
	return p
}

// path has the positions from the beginning to this one.
func (p *position) path() (all []*position) {
	for ; p != nil; p = p.previous {
		all = append(all, p)
	}
	slices.Reverse(all)
	return all
}
