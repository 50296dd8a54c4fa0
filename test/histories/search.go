package histories

import (
	"math/rand/v2"
	"slices"

	"go.opendefense.cloud/krop/test/histories/judge"
)

// search visits the histories of one shape.
type search struct {
	*graph
	root    *position
	visited int
	// failures has the shortest histories of each violation.
	failures map[judge.Violation][]history
	// record has a line for each history; nil if nobody wants it.
	record map[string]string
}

// maxUnfinishedLength bounds the enumerated histories in which an event comes before krop has recovered. Few of them share a state.
const maxUnfinishedLength = 3

// isEnumerated says whether a history and one more move belong to the enumeration of a length.
func (s shape) isEnumerated(h history, next move, length int) bool {
	h = append(slices.Clip(h), next)
	hasMinorLag := !s.risksStaleReads && slices.ContainsFunc(h, func(m move) bool { return m.lags })
	// Until the deletion, a shape with a last step is much like the others.
	lacksDeletion := s.hasLastStep && !slices.ContainsFunc(h, func(m move) bool { return m.event.name == "delete" })
	if h.has(variant) || hasMinorLag || lacksDeletion {
		length--
	}
	if slices.ContainsFunc(h, func(m move) bool { return m.unfinished }) {
		length = min(length, maxUnfinishedLength)
	}
	if next.unfinished || next.lags {
		length-- // an event has to follow
	}
	return h.length() <= length
}

// enumerate visits all histories that continue one.
func (s *search) enumerate(p *position, length int) {
	for _, e := range s.world.shape.eventsAt(p) {
		whole := s.descend(p, move{event: e}, length)
		if whole == nil {
			continue
		}
		if s.canLag(whole) {
			s.descend(p, move{event: e, lags: true}, length)
		}
		for _, point := range whole.transition.crashPoints() {
			s.descend(p, move{event: e, crashAfter: point}, length)
			s.descend(p, move{event: e, crashAfter: point, unfinished: true}, length)
		}
	}
}

// descend enumerates what follows a move, unless that breaks a rule. It returns nil if the move is not made.
func (s *search) descend(p *position, m move, length int) *position {
	if !s.world.shape.isEnumerated(p.history, m, length) {
		return nil
	}
	n := s.next(p, m)
	if n == nil {
		return nil
	}
	s.visit(n)
	isLikePlain := m.lags && !n.view.Lagging && n.fingerprint == s.next(p, move{event: m.event}).fingerprint
	if len(n.violations) == 0 && !isLikePlain {
		s.enumerate(n, length)
	}
	return n
}

// crashOdds lets one in so many sampled events crash.
const crashOdds = 5

// sample visits a random history. With lags, each event that can begin a lag does.
func (s *search) sample(random *rand.Rand, length int, lags bool) {
	p := s.root
	for p.history.length() < length && len(p.violations) == 0 {
		possible := s.world.shape.eventsAt(p)
		m := move{event: possible[random.IntN(len(possible))]}
		if !p.view.Exists && random.IntN(4) == 0 { // little can go wrong without an instance
			m.event = eventNamed("apply")
		}
		n := s.next(p, m)
		if n == nil {
			continue
		}
		if lags && s.canLag(n) {
			p = s.next(p, move{event: m.event, lags: true})
			continue
		}
		points, left := n.transition.crashPoints(), length-n.history.length()
		if random.IntN(crashOdds) == 0 && len(points) > 0 && left > 0 {
			m.crashAfter, m.unfinished = points[random.IntN(len(points))], left > 1
			n = s.next(p, m)
		}
		p = n
	}
	s.visit(p)
}

// visit judges a history, and records it.
func (s *search) visit(p *position) {
	s.visited++
	end, violations := s.verdict(p)
	if s.record != nil {
		for at := end; at != nil && s.record[at.history.String()] == ""; at = at.previous {
			s.record[at.history.String()] = at.summary()
		}
	}
	for _, violation := range violations {
		shortest := s.shrink(p.history, violation)
		if !slices.ContainsFunc(s.failures[violation], func(known history) bool { return slices.Equal(known, shortest) }) {
			s.failures[violation] = append(s.failures[violation], shortest)
		}
	}
}

// shrink leaves out events, crashes and lags for as long as the violation stays.
func (s *search) shrink(failing history, violation judge.Violation) history {
	for _, shorter := range failing.shortenings() {
		if p := s.follow(s.root, shorter); p != nil {
			if _, violations := s.verdict(p); slices.Contains(violations, violation) {
				return s.shrink(p.history, violation)
			}
		}
	}
	return failing
}

// shortenings lack one move, one crash, one lag, or two moves, such as a pause and its end.
func (h history) shortenings() (all []history) {
	for i, m := range h {
		all = append(all, slices.Concat(h[:i], h[i+1:]))
		if m.crashAfter > 0 || m.lags {
			all = append(all, slices.Concat(h[:i], history{{event: m.event}}, h[i+1:]))
		}
	}
	for j := range h {
		for i := range j {
			all = append(all, slices.Concat(h[:i], h[i+1:j], h[j+1:]))
		}
	}
	return all
}
