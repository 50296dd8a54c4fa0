package apiserver

import (
	"net/http"
	"sync"

	"go.opendefense.cloud/krop/pkg/budget"
)

// watchCounts bounds the open watches of each cluster, and those that each shard passes on. Safe for concurrent use.
type watchCounts struct {
	limits budget.Limits

	mutex  sync.Mutex
	counts map[watchSource]int
}

// watchSource is a cluster or a shard.
type watchSource struct {
	isShard bool
	name    string
}

// acquire counts a watch of one cluster's objects until it is released. Shards watch all of them at once.
func (c *watchCounts) acquire(r *http.Request) (release func(), err error) {
	found := routeFrom(r.Context())
	if found.wildcard() {
		return func() {}, nil
	}
	cluster, shard := watchSource{name: found.cluster.String()}, watchSource{isShard: true, name: found.shard}
	sources, isPassedOn := []watchSource{cluster}, callerFrom(r.Context()).isShard()
	if isPassedOn {
		sources = append(sources, shard)
	}
	c.mutex.Lock()
	defer c.mutex.Unlock()
	switch own, free := c.counts[cluster], c.limits.Of(budget.WatchesPerShard)-c.counts[shard]; {
	case own >= c.limits.Of(budget.WatchesPerConsumer):
		return nil, tooManyRequests(c.limits.More(budget.WatchesPerConsumer).Error())
	case isPassedOn && own >= free:
		return nil, tooManyRequests(c.limits.Exceeded(budget.WatchesPerShard, "the last ones are kept for workspaces that have fewer watches").Error())
	}
	for _, source := range sources {
		c.counts[source]++
	}
	return func() { c.release(sources) }, nil
}

func (c *watchCounts) release(sources []watchSource) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	for _, source := range sources {
		if c.counts[source]--; c.counts[source] == 0 {
			delete(c.counts, source)
		}
	}
}
