package histories

import (
	"cmp"
	"slices"
)

type verb string

const (
	created verb = "create"
	applied verb = "apply"
	updated verb = "update"
	deleted verb = "delete"
	// byOthers is a write that krop has not made.
	byOthers verb = "others"
)

type write struct {
	verb  verb
	key   key
	entry entry
}

// direction is 1 for writes of children that follow their dependencies, -1 for those that go against them, and 0 for all other writes.
func (w write) direction() int {
	switch {
	case w.key.place.isStorage(), w.verb == byOthers:
		return 0
	case w.verb == created, w.verb == applied:
		return 1
	default:
		return -1
	}
}

// sortWrites gives a fixed order to the children that krop writes in parallel, so that "after the third write" always means the same.
func sortWrites(log []write) {
	for len(log) > 0 {
		direction := log[0].direction()
		end := slices.IndexFunc(log, func(w write) bool { return w.direction() != direction })
		if end < 0 {
			end = len(log)
		}
		slices.SortStableFunc(log[:end], func(a, b write) int {
			return direction * cmp.Or(cmp.Compare(levelOf(a.key.resource), levelOf(b.key.resource)), cmp.Compare(a.key.name, b.key.name))
		})
		log = log[end:]
	}
}
