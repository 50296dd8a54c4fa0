package seats

import "sync"

// Objects are those that a watch or a write is for, in any workspace. Namespace and Name may be empty.
type Objects struct{ Group, Resource, Namespace, Name string }

// seatsOfWrite is what a shard charges for a write, as long as it runs: a seat for every ten watches that may see it, in any workspace.
// See the mutating work estimator of API Priority and Fairness. This leaves room for the watches of kcp's own controllers.
func seatsOfWrite(watches int) int {
	const watchesPerSeat, most, ofKcp = 10, 10, 2
	return min(most, (watches+ofKcp+watchesPerSeat-1)/watchesPerSeat)
}

// watchesThatSee counts forwarded watches as the shard does: without those of other namespaces and names.
func (s *shard) watchesThatSee(written Objects) int {
	watches := s.watchesOf[written]
	if written.Name != "" {
		written.Name = ""
		watches += s.watchesOf[written]
	}
	if written.Namespace != "" {
		written.Namespace = ""
		watches += s.watchesOf[written]
	}
	return watches
}

// ownWatches are krop's open watches of whole resources, by their paths. An export's has the same path on each shard, and counts once.
// The path doesn't name the shard, so each watch counts for all of them.
type ownWatches map[Objects]map[string]int

func (w ownWatches) add(objects Objects, path string, by int) {
	if w[objects] == nil {
		w[objects] = map[string]int{}
	}
	if count(w[objects], path, by); len(w[objects]) == 0 {
		delete(w, objects)
	}
}

// countOwnWatch makes a watch add to the seats of krop's writes until forget is called.
func (b *Budget) countOwnWatch(objects Objects, path string) (forget func()) {
	add := func(by int) {
		b.mutex.Lock()
		defer b.mutex.Unlock()
		b.ownWatches.add(objects, path, by)
	}
	add(1)
	return sync.OnceFunc(func() { add(-1) })
}
