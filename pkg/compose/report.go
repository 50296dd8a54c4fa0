package compose

// report describes a plan and the inventory: as rows, as findings and as a status. It stores nothing.
type report struct {
	scope     *scope
	inventory *inventory
	reader    *reader
}
