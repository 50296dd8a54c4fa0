package server

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apiserver"
	"go.opendefense.cloud/krop/pkg/budget/seats"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// connections are what krop reaches kcp and the host by.
type connections struct {
	planes    *plane.Set
	publisher *kcp.Client
	bindings  *kcp.Bindings
	routes    *kcp.RouteMonitor
	children  *childcache.Cache
	seats     *seats.Budget
}

// connect makes them for krop's users in kcp and on the host.
func connect(user, host *rest.Config, options *apiserver.Options) (*connections, error) {
	var publisher *kcp.Client // it knows the shards, and its own calls count too
	shards := seats.New(options.Limits, func(cluster logicalcluster.Name) string { return publisher.LastShardOf(cluster) })
	user = rest.CopyConfig(user)
	user.Wrap(shards.Transport)
	publisher, err := kcp.New(kcp.Config{
		REST: user, ExternalURL: options.ExternalURL, VirtualWorkspacesURL: options.VirtualWorkspaces.URL, Home: logicalcluster.NewPath(options.Workspace),
	})
	if err != nil {
		return nil, err
	}
	bindings := kcp.NewBindings(publisher)
	children := childcache.New(options.ChildCacheBytes)
	planes, err := plane.New(plane.Config{
		Kcp: user, Host: host, HostIdentity: options.HostIdentity, HostNamespaces: options.HostNamespaces, Consumers: bindings, Limits: options.Limits,
		Cache: children,
	})
	if err != nil {
		return nil, err
	}
	return &connections{planes, publisher, bindings, kcp.NewRouteMonitor(bindings), children, shards}, nil
}

// consumerShardsFolder is where etcd has the shard of each consumer.
const consumerShardsFolder = kcp.ConsumerShardsFolder

// problemsPeriod is how soon the log names a problem that begins while krop runs.
const problemsPeriod = time.Minute

// logProblems logs what only an administrator can repair about the connections, each time when it begins. It runs until ctx ends.
func (c *connections) logProblems(ctx context.Context) {
	var logged []string
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		var problems []string
		for _, err := range []error{c.publisher.CheckShards(ctx), c.planes.VerifyHost(ctx)} {
			if !needsAdministrator(err) {
				continue
			}
			if problems = append(problems, err.Error()); !slices.Contains(logged, err.Error()) {
				klog.FromContext(ctx).Info("warning: krop needs its administrator", "reason", err.Error())
			}
		}
		logged = problems
	}, problemsPeriod)
}

func needsAdministrator(err error) bool {
	return errors.Is(err, kcp.ErrSeveralShards) || errors.Is(err, kcp.ErrShardsForbidden) ||
		errors.Is(err, plane.ErrWrongHost) || errors.Is(err, plane.ErrHostNotPinned)
}
