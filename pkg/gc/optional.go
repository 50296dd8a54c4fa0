package gc

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/api/optional"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
)

type expirer = optional.Expirer[compose.Request, deletion.Facts, compose.StatusWriter, compose.Result]

// Every pass gives its Instances to the composer, which needs this to notice that the replica is outdated.
var _ optional.InstanceReader = Instances(nil)

// adapted has the optional methods of the parts of an InstanceConfig.
type adapted struct {
	bindings optional.ShardedBindings
	kcp      optional.ShardedKcp
	paths    optional.WorkspacePaths
	// expirer is nil if the composer is none: then orphans keep their children.
	expirer expirer
}

func adapt(c InstanceConfig) adapted {
	return adapted{
		bindings: sharded(c.Bindings),
		kcp:      optional.Or[optional.ShardedKcp](c.Kcp, unshardedKcp{c.Kcp}),
		paths:    optional.Or[optional.WorkspacePaths](c.Bindings, unknownPaths{}),
		expirer:  optional.Or[expirer](c.Composer, nil),
	}
}

func (a adapted) provesAbsence(ctx context.Context, cluster logicalcluster.Name) bool {
	return !a.bindings.IsOnEmptyShard(cluster) && a.kcp.ProvesAbsence(ctx, cluster)
}

func sharded(bindings Bindings) optional.ShardedBindings {
	lasting := optional.Or[optional.LastingBindings](bindings, allLasting{bindings})
	return optional.Or[optional.ShardedBindings](bindings, unshardedBindings{lasting})
}

// unknownPaths keeps each Workspace while anything is protected or kept.
type unknownPaths struct{}

func (unknownPaths) PathOf(logicalcluster.Name) (_ logicalcluster.Path, known bool) {
	return logicalcluster.Path{}, false
}

// allLasting takes no binding for one that is being deleted.
type allLasting struct{ Bindings }

func (b allLasting) Lasting(ctx context.Context, export v1alpha1.ExportKey) (lasting map[logicalcluster.Name]bool, known bool) {
	holders, known := b.Holders(ctx, export)
	lasting = make(map[logicalcluster.Name]bool, len(holders))
	for holder := range holders {
		lasting[holder] = true
	}
	return lasting, known
}

// unshardedBindings answers for all consumers or for none.
type unshardedBindings struct{ optional.LastingBindings }

func (b unshardedBindings) LastingAmong(ctx context.Context, export v1alpha1.ExportKey, consumers sets.Set[logicalcluster.Name]) (holders map[logicalcluster.Name]bool, unknown, doubtful sets.Set[logicalcluster.Name]) {
	if holders, known := b.Lasting(ctx, export); known {
		return holders, nil, nil
	}
	return nil, consumers, nil
}

func (unshardedBindings) IsOnEmptyShard(logicalcluster.Name) bool { return false }

func (unshardedBindings) Expect(v1alpha1.ExportKey, []logicalcluster.Name) {}

// unshardedKcp proves no absence if there are several shards.
type unshardedKcp struct{ Kcp }

func (k unshardedKcp) ProvesAbsence(ctx context.Context, _ logicalcluster.Name) bool {
	return k.HasOneShard(ctx)
}
