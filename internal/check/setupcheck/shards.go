package setupcheck

import (
	"context"
	"errors"
	"slices"
	"strings"

	corev1alpha1 "github.com/kcp-dev/sdk/apis/core/v1alpha1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

// checkShards also finds the route of each shard. That of krop's own workspace comes first, since it shows whether krop runs.
func (a *attempt) checkShards(ctx context.Context) Outcome {
	switch err := a.client.CheckShards(ctx); {
	case errors.Is(err, kcp.ErrShardsForbidden):
		return notChecked("you may not list the shards in root")
	case errors.Is(err, kcp.ErrSeveralShards):
		return failed(quoted(err), "Give each shard its own --shard-virtual-workspace-url.")
	}
	shards, err := a.client.Shards(ctx)
	if err != nil {
		return unable("list the shards", err)
	}
	bound := map[string]string{shards[0].Name: a.Home}
	if len(shards) > 1 {
		bound = a.boundWorkspaces(ctx)
	}
	for _, shard := range shards {
		if r := a.routeOf(shard, bound[shard.Name]); r.workspace == a.Home {
			a.routes = slices.Insert(a.routes, 0, r)
		} else {
			a.routes = append(a.routes, r)
		}
	}
	if a.routes[0].workspace != a.Home { // its shard is unknown
		a.routes = slices.Insert(a.routes, 0, a.routeOf(kcp.Shard{}, a.Home))
	}
	return passed("kcp has " + v1alpha1.Count(len(shards), "shard"))
}

// boundWorkspaces maps shards to a workspace with a binding to krop. checkProvider reports those that are left out.
func (a *attempt) boundWorkspaces(ctx context.Context) map[string]string {
	bound := map[string]string{}
	for _, workspace := range a.workspaces() {
		cluster, err := get[corev1alpha1.LogicalCluster](ctx, a, workspace, "/apis/core.kcp.io/v1alpha1/logicalclusters/"+corev1alpha1.LogicalClusterName)
		shard := cluster.Annotations[corev1alpha1.LogicalClusterShardAnnotationKey]
		if err == nil && bound[shard] == "" && a.checkBound(ctx, workspace) == nil {
			bound[shard] = workspace
		}
	}
	return bound
}

// routeOf chooses an endpoint as the shard does. For a shard without a name, only a single endpoint is certain.
func (a *attempt) routeOf(shard kcp.Shard, workspace string) *route {
	r := &route{attempt: a, shard: shard.Name, workspace: workspace}
	for _, e := range a.endpoints {
		if e.Shards.MatchAll || strings.HasPrefix(e.URL, shard.VirtualWorkspaceURL+"/") || shard.Name == "" && len(a.endpoints) == 1 {
			r.address, _, _ = strings.Cut(quote.Text(e.URL), kcp.ServicePrefix+"/")
		}
	}
	return r
}
