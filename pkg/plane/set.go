package plane

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/client-go/rest"
	"k8s.io/utils/lru"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/budget/seats"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
)

// maxPlanes is how many planes keep their client between requests. A client is cheap to make anew
// (connections are shared by all), so this only bounds memory: a few kilobytes a plane.
const maxPlanes = 4096

// Consumers is how the workspaces of an export's consumers are reached. pkg/kcp implements it.
type Consumers interface {
	// URL is the address below which the consumers' workspaces are, as /clusters/<name>.
	URL(export v1alpha1.ExportKey) string
	// ConsumerURL is URL on the shard of one consumer.
	ConsumerURL(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name) (string, error)
	// URLsInUse is URL on each shard that has consumers. changed is closed when they may have changed.
	URLsInUse(export v1alpha1.ExportKey) (urls []string, changed <-chan struct{})
	// CheckReachable fails if a workspace is on a shard that is down.
	CheckReachable(cluster logicalcluster.Name) error
	// WaitBound waits until a workspace has bound the export: before, there is nothing to watch.
	WaitBound(ctx context.Context, export v1alpha1.ExportKey) error
	// Complete returns the plane of a consumer with reads that are complete or fail with ErrIncomplete.
	Complete(workspace Plane, export v1alpha1.ExportKey, consumer logicalcluster.Name) Plane
}

// Config says how planes are reached. The identity of every outbound write is decided by it.
type Config struct {
	// Kcp is krop's own user in kcp. A /clusters/... in its host is cut off.
	Kcp *rest.Config
	// Host is the host cluster; nil if there is none. Its address is taken as it is: that of a cluster behind a
	// gateway may have /clusters/... too.
	Host *rest.Config
	// HostIdentity is that of a cluster that may replace the pinned host; see WithPinnedHost.
	HostIdentity string
	// HostNamespaces confines krop to these namespaces of the host. If there are none, it uses all.
	HostNamespaces []string
	// Consumers reaches the consumers' workspaces.
	Consumers Consumers
	// Limits bound what consumers may ask of a plane, and how much is read of one.
	Limits budget.Limits
	// Cache gets the children that are watched, read and written. May be nil.
	Cache *childcache.Cache
}

// Set is all planes that krop can reach. Safe for concurrent use.
type Set struct {
	kcp       *rest.Config
	host      *HostConnection // the administrator's; nil if there is none
	consumers Consumers

	hosts Hosts            // nil if providers have none
	on    v1alpha1.HostKey // that the target host stands for

	acceptedHost string
	hostIdentity *hostIdentity // nil unless the host is pinned

	limits    budget.Limits
	servers   *lru.Cache // serverKey -> *server
	documents *documents
	cache     *childcache.Cache
	children  *sharedWatches
	lists     *listPacer
}

// serverKey gives parents their own slots on a plane. Otherwise their calls could hold all, and wait for nested writes that need one.
type serverKey struct {
	url  string
	rank seats.Rank
}

var (
	_ Planes  = &Set{}
	_ Sources = &Set{}
)

// New makes the set. It connects to nothing yet.
func New(config Config) (*Set, error) {
	registerMetrics()
	if config.Kcp == nil || config.Consumers == nil {
		return nil, errors.New("planes need a kcp client configuration and consumers")
	}
	kcp, err := KcpUser(config.Kcp)
	if err != nil {
		return nil, fmt.Errorf("kcp client configuration: %w", err)
	}
	set := &Set{
		cache:     config.Cache,
		kcp:       kcp,
		consumers: config.Consumers,
		limits:    config.Limits,
		servers:   lru.New(maxPlanes),
		children:  newSharedWatches(),
		lists:     newListPacer(),
		documents: &documents{limits: config.Limits, schemas: newSchemaCache(maxCachedFields), parsing: budget.NewFairSemaphore(1, 1, math.MaxInt)},
	}
	if config.Host == nil {
		return set, nil
	}
	set.acceptedHost = config.HostIdentity
	if set.host, err = newHostConnection(config.Host, config.HostNamespaces, config.Limits); err != nil {
		return nil, err
	}
	return set, nil
}

// For implements Planes.
func (s *Set) For(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, consumer logicalcluster.Name) (Plane, error) {
	if target == v1alpha1.TargetHost {
		connection, err := s.hostConnection(ctx)
		if err != nil {
			return nil, err
		}
		own := *connection.server
		own.consumer = consumer
		return s.cached(&own, connection.cacheKey, ""), nil
	}
	config, err := s.Config(ctx, target, export, consumer)
	if err != nil {
		return nil, err
	}
	if target == v1alpha1.TargetProvider {
		if err := s.consumers.CheckReachable(export.Cluster); err != nil {
			return nil, err
		}
	}
	key := serverKey{config.Host, max(seats.RankOf(ctx), seats.Write(0))}
	shared, ok := s.servers.Get(key)
	if !ok {
		if shared, err = newServer(config, s.limits); err != nil {
			return nil, err
		}
		s.servers.Add(key, shared)
	}
	own := *shared.(*server) // all consumers of a plane share its slots
	own.consumer, own.target = consumer, target
	workspace := workspacePlane{server: &own, kcp: s.kcp, provider: export.Cluster}
	if target == v1alpha1.TargetConsumer {
		url := strings.TrimSuffix(config.Host, "/clusters/"+consumer.String())
		return s.consumers.Complete(s.cached(workspace, url, consumer), export, consumer), nil
	}
	return s.cached(workspace, config.Host, ""), nil
}

// Config decides where a target is, and who krop is there. No other place does. Clients other than a Plane are made from it, for
// what is no object of a child kind, such as access reviews.
func (s *Set) Config(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, consumer logicalcluster.Name) (*rest.Config, error) {
	switch target {
	case v1alpha1.TargetConsumer:
		return s.consumerConfig(ctx, export, consumer)
	case v1alpha1.TargetProvider:
		return inWorkspace(s.kcp, export.Cluster), nil
	case v1alpha1.TargetHost:
		return s.hostConfig(ctx)
	default:
		return nil, fmt.Errorf("unknown target %q", target)
	}
}
