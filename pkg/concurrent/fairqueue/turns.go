package fairqueue

import "slices"

// turns is a queue in which tenants take turns. It is a tree: a leaf has items in the order in which they were added, and each level
// above has one sort of tenants. A branch without items is removed. The zero value is empty.
type turns[Tenant, Item comparable] struct {
	tenant Tenant
	length int // of all items below
	items  []Item
	order  []*turns[Tenant, Item] // the values of below; whose turn is next comes first
	below  map[Tenant]*turns[Tenant, Item]
}

// push appends an item to the queue of its tenants.
func (t *turns[Tenant, Item]) push(item Item, of ...Tenant) {
	t.length++
	if len(of) == 0 {
		t.items = append(t.items, item)
		return
	}
	if t.below == nil {
		t.below = map[Tenant]*turns[Tenant, Item]{}
	}
	if t.below[of[0]] == nil {
		t.below[of[0]] = &turns[Tenant, Item]{tenant: of[0]}
		t.order = append(t.order, t.below[of[0]])
	}
	t.below[of[0]].push(item, of[1:]...)
}

// pop removes the next item whose tenants all have a free slot. A tenant without one keeps its place.
func (t *turns[Tenant, Item]) pop(hasSlot func(Tenant) bool) (item Item, ok bool) {
	if len(t.items) > 0 {
		item, t.items = t.items[0], t.items[1:]
		t.length--
		return item, true
	}
	for i, next := range t.order {
		if !hasSlot(next.tenant) {
			continue
		}
		if item, ok = next.pop(hasSlot); ok {
			t.order = append(slices.Delete(t.order, i, i+1), next)
			t.removedFrom(next)
			break
		}
	}
	return item, ok
}

// remove takes an item out of the queue of its tenants, and says whether it was there.
func (t *turns[Tenant, Item]) remove(item Item, of ...Tenant) bool {
	if at := slices.Index(t.items, item); at >= 0 {
		t.items = slices.Delete(t.items, at, at+1)
		t.length--
		return true
	}
	if len(of) == 0 || !t.has(of[0]) || !t.below[of[0]].remove(item, of[1:]...) {
		return false
	}
	t.removedFrom(t.below[of[0]])
	return true
}

func (t *turns[Tenant, Item]) removedFrom(branch *turns[Tenant, Item]) {
	if t.length--; branch.length == 0 {
		at := slices.Index(t.order, branch)
		t.order = slices.Delete(t.order, at, at+1)
		delete(t.below, branch.tenant)
	}
}

// has says whether an item of these tenants waits.
func (t *turns[Tenant, Item]) has(of ...Tenant) bool {
	if len(of) == 0 {
		return t.length > 0
	}
	return t.below[of[0]] != nil && t.below[of[0]].has(of[1:]...)
}

// priorities are two queues. The urgent one comes first, but never stops the other.
type priorities[Tenant, Item comparable] struct {
	urgent, background turns[Tenant, Item]
	urgentInARow       int
}

// pop takes a background item after mostInARow urgent ones, if both wait.
func (p *priorities[Tenant, Item]) pop(mostInARow int, hasSlot func(Tenant) bool) (item Item, ok bool) {
	from, other := &p.urgent, &p.background
	if p.urgentInARow >= mostInARow {
		from, other = other, from
	}
	if item, ok = from.pop(hasSlot); !ok {
		from = other
		item, ok = from.pop(hasSlot)
	}
	if ok && from == &p.urgent {
		p.urgentInARow++
	} else if ok {
		p.urgentInARow = 0
	}
	return item, ok
}

// Len is how many items wait.
func (p *priorities[Tenant, Item]) Len() int { return p.urgent.length + p.background.length }
