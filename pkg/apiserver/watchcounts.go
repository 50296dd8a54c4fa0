package apiserver

import (
	"net/http"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/budget/seats"
)

// watchCounts bounds open watches. Those that a shard forwards hold a seat there. Direct ones only take memory. Safe for concurrent use.
type watchCounts struct {
	limits budget.Limits
	seats  *seats.Budget

	mutex     sync.Mutex
	direct    map[logicalcluster.Name]int
	allDirect int
}

func newWatchCounts(limits budget.Limits, shards *seats.Budget) *watchCounts {
	return &watchCounts{limits: limits, seats: shards, direct: map[logicalcluster.Name]int{}}
}

// acquire counts a watch of one cluster's objects until it is released. Shards watch all of them at once.
func (c *watchCounts) acquire(r *http.Request) (release func(), err error) {
	switch found := routeFrom(r.Context()); {
	case found.wildcard():
		return func() {}, nil
	case holdsSeat(r):
		info, _ := request.RequestInfoFrom(r.Context()) // it has said that this is a watch
		release, err = c.seats.Watch(found.cluster, objectsOf(info), endFrom(r.Context()))
	default:
		release, err = c.acquireDirect(found.cluster)
	}
	if err != nil {
		return nil, tooManyRequests(err.Error())
	}
	return release, nil
}

func (c *watchCounts) acquireDirect(cluster logicalcluster.Name) (release func(), err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	switch own := c.direct[cluster]; {
	case own >= c.limits.Of(budget.DirectWatchesPerConsumer):
		return nil, c.limits.More(budget.DirectWatchesPerConsumer)
	case own >= c.limits.Of(budget.DirectWatches)-c.allDirect:
		return nil, c.limits.Exceeded(budget.DirectWatches, "the last ones are kept for workspaces that have fewer watches")
	}
	c.direct[cluster]++
	c.allDirect++
	return func() { c.releaseDirect(cluster) }, nil
}

func (c *watchCounts) releaseDirect(cluster logicalcluster.Name) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.allDirect--
	if c.direct[cluster]--; c.direct[cluster] == 0 {
		delete(c.direct, cluster)
	}
}
