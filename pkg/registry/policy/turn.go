package policy

import (
	"context"
	"math"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
)

// newCore lets a provider's policies run for one request at a time. They don't use budget.CPU: the plugins can't yield within an
// evaluation, so that all tenants would wait for seconds.
func newCore() *budget.FairSemaphore { return budget.NewFairSemaphore(1, 1, math.MaxInt) }

// turn is a step's use of the provider's core.
type turn struct {
	ctx      context.Context
	core     *budget.FairSemaphore
	consumer logicalcluster.Name
	release  func() // nil while it doesn't have the core
}

// begin waits for the core. That only fails when ctx has ended, which also fails the step.
func (t *turn) begin() { t.release, _ = t.core.Acquire(t.ctx, t.consumer.String()) }

func (t *turn) end() {
	if t.release != nil {
		t.release()
		t.release = nil
	}
}

// pause leaves the core to others while the step waits for a server.
func (t *turn) pause() (resume func()) {
	if t.release == nil {
		return func() {}
	}
	t.end()
	return t.begin
}
