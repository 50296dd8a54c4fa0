package seats

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
)

// Rank orders work by what it may wait for. The calls of some work come back to krop only as requests of lower ranks.
type Rank int

const (
	// Read is for work that writes no instance.
	Read Rank = 0
	// Highest is for work that may write instances of any height, such as the preview of a blueprint.
	Highest Rank = 10
)

// Write is the rank for composing a kind of a height; see registry.Catalog.Height. That of krop's own kinds is negative.
func Write(height int) Rank {
	if height < 0 {
		return Highest
	}
	return min(Rank(height)+1, Highest)
}

// Origin is what has started some work. Each has its own share of a workspace's seats.
type Origin int

const (
	// User is any client of the workspace.
	User Origin = iota
	// Parent is krop itself, or a provider's controller.
	Parent
	// Kcp is one of kcp's controllers.
	Kcp
	// Event is a pass that somebody may wait for.
	Event
	// Background is a pass of a rollout or of the periodic resync. Those of all workspaces together have a fixed share of the shard.
	Background
	// otherController is any of krop's controllers but that of instances.
	otherController
)

// Work is a request or a pass.
type Work struct {
	Tenant logicalcluster.Name
	Rank   Rank
	Origin Origin
	// Writes is empty for a read.
	Writes Objects
}

func (w Work) calls() holder    { return holder{w.Tenant, w.Origin, 2 * int(w.Rank)} }
func (w Work) requests() holder { return holder{w.Tenant, w.Origin, 2*int(w.Rank) + 1} }

type workKey struct{}

// Begin returns a context whose calls count for the work.
func Begin(ctx context.Context, work Work) context.Context {
	return context.WithValue(ctx, workKey{}, work)
}

func workFrom(ctx context.Context) (work Work, known bool) {
	work, known = ctx.Value(workKey{}).(Work)
	return work, known
}

// RankOf is the rank of the context's work, or Read if it has none.
func RankOf(ctx context.Context) Rank {
	work, _ := workFrom(ctx)
	return work.Rank
}
