package seats

import (
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
)

// watchPercent is how many of the seats forwarded watches may hold. They keep them for many minutes.
const watchPercent = 80

type watch struct {
	objects Objects
	tenant  logicalcluster.Name
	end     func()
}

// Watch takes a seat for a watch that a shard has forwarded. It fails with *budget.Over. end is called if another replica needs the
// seat. It must not block or use the budget.
func (b *Budget) Watch(tenant logicalcluster.Name, objects Objects, end func()) (release func(), err error) {
	const kept = "the last ones are kept for workspaces that have fewer watches"
	s := b.shard(tenant)
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch own := len(s.watches[tenant]); {
	case own >= b.limits.Of(budget.WatchesPerConsumer):
		return nil, b.limits.More(budget.WatchesPerConsumer)
	case own >= b.limits.Of(budget.WatchesPerShard)-s.watchCount:
		err = b.limits.Exceeded(budget.WatchesPerShard, kept)
	case own >= s.maxWatches()-s.watchCount || !s.canSpareSeat():
		err = b.limits.Exceeded(budget.RequestsPerShard, kept)
	}
	if err != nil {
		rejections.WithLabelValues(s.name, useWatch).Inc()
		return nil, err
	}
	added := &watch{objects, tenant, end}
	s.watches[tenant] = append(s.watches[tenant], added)
	s.watchCount++
	count(s.watchesOf, objects, 1)
	seatsUsed.WithLabelValues(s.name, useWatch).Inc()
	return b.releasing(s, func() { s.removeWatch(added) }), nil
}

// promisedWatches keeps --max-watches-per-shard working for administrators who have set it, and have not set the budget.
func promisedWatches(limits budget.Limits) int {
	if limits[budget.RequestsPerShard] > 0 {
		return 0
	}
	return limits[budget.WatchesPerShard]
}

func (s *shard) maxWatches() int {
	return max(s.promised, min(s.size*watchPercent/100, s.size-minRoom))
}

// canSpareSeat says whether admitted requests keep their reserve beside another watch.
func (s *shard) canSpareSeat() bool {
	for level, ceiling := range ceilingsOf(s.size - s.watchCount - 1) {
		if s.from[level] > ceiling {
			return false
		}
	}
	return true
}

func (s *shard) removeWatch(w *watch) {
	at := slices.Index(s.watches[w.tenant], w)
	if at < 0 {
		return // it was surplus
	}
	if s.watches[w.tenant] = slices.Delete(s.watches[w.tenant], at, at+1); len(s.watches[w.tenant]) == 0 {
		delete(s.watches, w.tenant)
	}
	s.watchCount--
	count(s.watchesOf, w.objects, -1)
	seatsUsed.WithLabelValues(s.name, useWatch).Dec()
}

// endSurplusWatches ends the oldest watches of the largest holders, until small ones have room. Their clients watch again.
func (s *shard) endSurplusWatches() {
	limit := s.maxWatches()
	if s.watchCount <= limit {
		return
	}
	for s.watchCount > limit-limit/keptShare {
		var most []*watch
		for _, watches := range s.watches {
			if len(watches) > len(most) {
				most = watches
			}
		}
		most[0].end()
		s.removeWatch(most[0])
	}
}
