package seats

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
)

// A consumer's workspace is a plane of its own, but shares its shard's CPU with all neighbours. So only a few calls run there at once, for
// each origin and level. Then a flood waits in krop, and a neighbour's call in kcp is among few.

// defaultWindow is half of what a consumer gets on a host. test/bench/README.md has the measurements that it was chosen by.
const defaultWindow = 16

// windowOf lets the flags for planes apply to a consumer's workspace.
func windowOf(limits budget.Limits) int {
	window, isSet := limits[budget.CallsPerConsumer]
	if !isSet {
		window = defaultWindow
	}
	return min(window, limits.Of(budget.CallsPerPlane))
}

type windowKey struct{}

// InWindow returns the context of a call for an object in a consumer's workspace.
func InWindow(ctx context.Context) context.Context { return context.WithValue(ctx, windowKey{}, true) }

// flowOf is whose window a call needs; zero if it needs none.
func flowOf(ctx context.Context, target logicalcluster.Name, who holder) holder {
	if ctx.Value(windowKey{}) == nil {
		return holder{}
	}
	who.tenant = target // a provider's preview calls in many workspaces
	return who
}

func (s *shard) fillsWindow(flow holder) bool { return flow != holder{} && s.flows[flow] >= s.window }
