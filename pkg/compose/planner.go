package compose

import (
	"context"

	"go.opendefense.cloud/krop/internal/composing/nameguard"
	"go.opendefense.cloud/krop/pkg/engine"
)

// planner makes plans whose children can be written as they are. It calls functions, guards names, and notes causes in the inventory.
type planner struct {
	scope     *scope
	inventory *inventory
	reader    *reader
	ownership *ownership
	writer    *writer
	report    *report
	trials    trials

	calls        calls
	checkedNames nameguard.Memory
}

// trials plans in another work, which shares no stage with this one.
type trials interface {
	planBefore(ctx context.Context) *engine.Plan
}
