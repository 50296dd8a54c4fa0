package seats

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
