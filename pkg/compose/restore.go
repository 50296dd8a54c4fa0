package compose

// restore decides whether the instance is older than its children, and has to be held.
type restore struct {
	scope     *scope
	inventory *inventory
	reader    *reader
	ownership *ownership
	writer    *writer
}
