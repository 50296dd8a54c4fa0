package check

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
)

// ShardDown is said of shards that don't answer, or have consumers and are empty or not listed.
const ShardDown Problem = "ShardDown"

// checkShards checks that krop and each of kcp's shards reach each other.
func (l *look) checkShards(ctx context.Context) {
	l.checkMissingShards(ctx)
	l.checkEmptyShards()
	routes, unchecked := l.config.Published.CheckRoutes(ctx, l.home)
	for _, err := range []error{l.config.Published.CheckShards(ctx), unchecked} {
		if errors.Is(err, kcp.ErrSeveralShards) {
			l.record(Difference{Problem: NotRouted, Plane: "kcp", Object: "shards", Message: err.Error(), Action: "do what the message says"})
		} else if err != nil {
			l.notChecked("other shards", err)
		}
	}
	for _, route := range routes {
		found := Difference{Plane: "kcp", Object: "shard " + route.Shard, Message: route.String()}
		switch route.State {
		case kcp.RouteWorks:
			continue
		case kcp.RouteShardDown:
			found.Problem, found.Action = ShardDown, "start it and its router; krop keeps what its workspaces have"
			l.record(found)
		case kcp.RouteRouterDown:
			found.Problem, found.Action = NotRouted, "start its router, and check that krop can reach its --shard-virtual-workspace-url"
			l.record(found)
		case kcp.RouteBroken:
			found.Problem, found.Action = NotRouted, "check its router, its feature gate CacheAPIs, and krop's --shard-names and --shard-router-names; "+
				"the line \"not checked\" of this shard has the cause"
			l.record(found)
		}
		l.notChecked(found.Object, route.Err) // the cause may change between two checks, and a difference must not
	}
}

// checkMissingShards names the shards without a Shard object on which workspaces with instances or blueprints were last seen. Not all
// bindings of their exports are known.
func (l *look) checkMissingShards(ctx context.Context) {
	unlisted, incomplete := map[string]error{}, map[v1alpha1.ExportKey]error{}
	locate := func(export v1alpha1.ExportKey, cluster logicalcluster.Name) {
		if _, bound := l.bindings[export][cluster]; bound {
			return
		}
		if err, is := errors.AsType[*kcp.ShardError](l.config.Published.CheckListed(ctx, cluster)); is {
			unlisted[err.Shard], incomplete[export] = err, err
		}
	}
	for _, i := range l.instances {
		locate(i.export, i.at.cluster)
	}
	for _, b := range l.blueprints {
		locate(l.home, b.at.cluster)
	}
	for export, err := range incomplete {
		delete(l.bindings, export)
		l.notChecked("bindings to "+export.String(), err)
	}
	for shard, err := range unlisted {
		l.record(Difference{
			Problem: ShardDown, Plane: "kcp", Object: "shard " + shard, Message: err.Error(), Action: "start it again; krop keeps what its workspaces have",
		})
	}
}

// checkEmptyShards names the shards without any binding on which workspaces with instances were last seen.
func (l *look) checkEmptyShards() {
	missing, used := sets.New[logicalcluster.Name](), sets.New[string]()
	for _, i := range l.instances {
		bindings, known := l.bindings[i.export]
		if _, bound := bindings[i.at.cluster]; known && !bound {
			missing.Insert(i.at.cluster)
		}
	}
	for _, bindings := range l.bindings {
		for _, binding := range bindings {
			if !binding.IsTrial() {
				used.Insert(binding.Shard)
			}
		}
	}
	for shard, err := range l.config.Published.EmptyShards(maps.Keys(missing), used.Has) {
		l.record(Difference{
			Problem: ShardDown, Plane: "kcp", Object: "shard " + shard, Message: err.Error(),
			Action: "restore it, or delete the orphans of its workspaces; until then krop keeps them",
		})
	}
}

// consumerOnEachShard has a workspace that has bound the export, for each shard with one.
func (l *look) consumerOnEachShard(export v1alpha1.ExportKey) map[string]logicalcluster.Name {
	found := map[string]logicalcluster.Name{}
	for consumer, binding := range l.bindings[export] {
		if binding.Bound {
			found[binding.Shard] = max(found[binding.Shard], consumer)
		}
	}
	return found
}

// configsOf has one for a provider or the host, and one for each shard of consumers.
func (l *look) configsOf(ctx context.Context, from listedPlane) (configs []*rest.Config, err error) {
	config, err := l.config.Planes.On(from.host).Config(ctx, from.target, from.export, allConsumers)
	if err != nil {
		return nil, err
	}
	if from.target != v1alpha1.TargetConsumer {
		return []*rest.Config{config}, nil
	}
	return l.config.Published.WildcardConfigs(ctx, config, from.export, slices.Collect(maps.Values(l.bindings[from.export])))
}

// readSource finds the labelled objects of a plane.
func (l *look) readSource(ctx context.Context, from listedPlane) {
	configs, err := l.configsOf(ctx, from)
	if err != nil && !errors.Is(err, plane.ErrNoHost) { // without a host, its children are reported one by one
		l.notRead(from, from.String(), err)
	}
	for _, config := range configs {
		l.readLabelledAt(ctx, from, config)
	}
}

// listServed lists an export's kind as a provider's controller does: on each shard.
func (l *look) listServed(ctx context.Context, export v1alpha1.ExportKey, resource schema.GroupVersionResource) (served []metav1.PartialObjectMetadata, err error) {
	configs, err := l.configsOf(ctx, listedPlane{target: v1alpha1.TargetConsumer, export: export})
	for _, config := range configs {
		found, failure := list(ctx, config, resource, "", "")
		served, err = append(served, found...), errors.Join(err, failure)
	}
	return served, err
}
