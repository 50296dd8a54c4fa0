package kcp

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// PingPath is where krop answers everybody with HeaderServedBy, so that it can check a shard's router.
const PingPath = ServicePrefix + "/ping"

// RouteState says whether the workspaces of a shard can use krop.
type RouteState string

const (
	// RouteWorks says that krop has answered.
	RouteWorks RouteState = "routes to krop"
	// RouteShardDown says that the shard's virtual workspaces don't answer.
	RouteShardDown RouteState = "does not answer"
	// RouteRouterDown says that the shard answers, and the address of its virtual workspaces doesn't.
	RouteRouterDown RouteState = "runs, but its router does not answer"
	// RouteBroken says that the shard answers, and its requests don't reach krop.
	RouteBroken RouteState = "does not route to krop"
	// RouteUnknown says that no shard reaches krop, which may be stopped.
	RouteUnknown RouteState = "has not reached krop"
	// routeUnchecked is that of a shard with neither a provider nor a router.
	routeUnchecked RouteState = ""
)

// maxProbedProviders is more than one, since a workspace that is being moved doesn't answer.
const maxProbedProviders = 3

// ShardRoute is the result of a shard's check.
type ShardRoute struct {
	Shard string
	State RouteState
	// Err is for administrators, since it may contain addresses. It is nil if the route works.
	Err error
}

func (r ShardRoute) String() string { return fmt.Sprintf("the shard %s %s", r.Shard, r.State) }

// CheckRoutes checks all shards at once. It has no result for a kcp with one shard: see ProveRouting.
//
// kcp routes a kind only where it is bound. So on a shard without a provider only the router is checked, unless a RouteMonitor has
// its trial workspace there.
func (c *Client) CheckRoutes(ctx context.Context, home v1alpha1.ExportKey) ([]ShardRoute, error) {
	return c.checkRoutes(ctx, home, c.BindingsOn)
}

// bindingsOn is Client.BindingsOn, or something that saves its read.
type bindingsOn func(ctx context.Context, shard Shard, export v1alpha1.ExportKey) ([]ConsumerBinding, error)

func (c *Client) checkRoutes(ctx context.Context, home v1alpha1.ExportKey, bindings bindingsOn) ([]ShardRoute, error) {
	shards := c.knownShards(ctx)
	if len(shards) <= 1 {
		return nil, nil
	}
	p, address, err := c.homePublication(ctx, home)
	if err != nil {
		return nil, err
	}
	routes := make([]ShardRoute, len(shards))
	var checking sync.WaitGroup
	for i, shard := range shards {
		checking.Go(func() {
			state, err := p.checkShard(ctx, shard, shards, address, bindings)
			if state == RouteShardDown && c.isRouterDown(ctx, shard) {
				state = RouteRouterDown
			}
			routes[i] = ShardRoute{shard.Name, state, err}
		})
	}
	checking.Wait()
	routes = slices.DeleteFunc(routes, func(route ShardRoute) bool { return route.State == routeUnchecked })
	kropRuns := slices.ContainsFunc(routes, func(route ShardRoute) bool { return route.State == RouteWorks })
	for i := range routes {
		if kropRuns && routes[i].State == RouteUnknown {
			routes[i].State = RouteBroken
		}
	}
	return routes, ctx.Err()
}

// homePublication is krop's own export, and the address that krop bootstrap has given it.
func (c *Client) homePublication(ctx context.Context, home v1alpha1.ExportKey) (p *publication, address string, err error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if p, err = c.publication(home, HomeExport); err != nil {
		return nil, "", err
	}
	slice, err := p.dynamic.Resource(ownSlices.resource).Get(ctx, HomeExport, metav1.GetOptions{})
	if err != nil {
		return nil, "", fmt.Errorf("krop's address for shards (see krop bootstrap): %w", err)
	}
	endpoints := statusOf(slice).Endpoints
	if len(endpoints) == 0 || !strings.HasSuffix(endpoints[0].URL, ServiceURL("", home)) {
		return nil, "", errors.New("krop's address for shards isn't known: run krop bootstrap")
	}
	p.on, err = p.version(ctx)
	return p, endpoints[0].URL, err
}

func (p *publication) checkShard(ctx context.Context, shard Shard, all []Shard, address string, bindings bindingsOn) (RouteState, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	if !p.on.selectsShards && !slices.Contains(unambiguous(address, all), shard) {
		return RouteBroken, errors.New("its --shard-virtual-workspace-url and another shard's begin with each other")
	}
	providers, err := bindings(ctx, shard, p.export)
	if err != nil {
		return RouteShardDown, err
	}
	providers = slices.DeleteFunc(providers, func(b ConsumerBinding) bool { return !b.serves() })
	for _, provider := range providers[:min(len(providers), maxProbedProviders)] {
		if err = p.client.probeBlueprints(ctx, shard, p.export, provider.Cluster); err == nil {
			return RouteWorks, nil
		} else if errors.Is(err, ErrRouteLost) {
			return RouteBroken, err
		}
	}
	if err != nil {
		return RouteUnknown, err
	}
	if p.on.selectsShards {
		return routeUnchecked, nil
	}
	return p.client.ping(ctx, strings.TrimSuffix(addressOn(shard, address), ServiceURL("", p.export)))
}

func (c *Client) probeBlueprints(ctx context.Context, shard Shard, home v1alpha1.ExportKey, provider logicalcluster.Name) error {
	return c.probeOn(ctx, shard, home, provider, blueprintResource.WithVersion(v1alpha1.GroupVersion.Version))
}

// isRouterDown says that the shard itself answers, and nothing does at the address of its virtual workspaces.
func (c *Client) isRouterDown(ctx context.Context, shard Shard) bool {
	answers := func(address string) bool {
		ctx, cancel := context.WithTimeout(ctx, shardProbeTimeout)
		defer cancel()
		_, err := c.knock(ctx, address+"/livez")
		return err == nil
	}
	return shard.base != shard.address && answers(shard.base) && !answers(shard.address)
}

// answer is a response without its body.
type answer struct {
	Status     string
	StatusCode int
	Header     http.Header
}

// knock sends a GET.
func (c *Client) knock(ctx context.Context, url string) (answer, error) {
	client, err := rest.HTTPClientFor(c.config)
	if err != nil {
		return answer{}, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return answer{}, err
	}
	response, err := client.Do(request)
	if err != nil {
		return answer{}, err
	}
	_ = response.Body.Close() // the headers say it all
	return answer{response.Status, response.StatusCode, response.Header}, nil
}

// ping sends a request to krop through a shard's router.
func (c *Client) ping(ctx context.Context, router string) (RouteState, error) {
	response, err := c.knock(ctx, router+PingPath)
	if err != nil {
		return RouteUnknown, err
	}
	switch arrived := response.Header.Get(HeaderServedBy) != ""; {
	case arrived && response.StatusCode == http.StatusUnauthorized:
		return RouteBroken, fmt.Errorf("krop doesn't accept the certificate of %s: see --shard-router-names", router)
	case arrived:
		return RouteWorks, nil
	case response.StatusCode >= http.StatusInternalServerError:
		return RouteUnknown, fmt.Errorf("%s%s/ answers %s", router, ServicePrefix, response.Status)
	default:
		return RouteBroken, fmt.Errorf("%s doesn't send %s/ to krop, and answers %s", router, ServicePrefix, response.Status)
	}
}

// ProbeShards finds the shards that are down, so that later calls to them fail at once. It is for commands: a Bindings keeps doing that.
func (c *Client) ProbeShards(ctx context.Context, home v1alpha1.ExportKey) {
	var probing sync.WaitGroup
	if shards := c.knownShards(ctx); len(shards) > 1 {
		for _, shard := range shards {
			probing.Go(func() { c.probeHealth(klog.NewContext(ctx, klog.Logger{}), shard, home) })
		}
	}
	probing.Wait()
}

// CheckListed fails with a *ShardError if a workspace was last seen on a shard that has no Shard object now.
func (c *Client) CheckListed(ctx context.Context, cluster logicalcluster.Name) error {
	shards, err := c.Shards(ctx)
	if err == nil {
		_, err = c.locations.of(cluster).among(shards)
	}
	return err
}
