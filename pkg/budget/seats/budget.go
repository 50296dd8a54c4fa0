// Package seats keeps krop from using up a shard of kcp.
//
// A shard serves a fixed number of requests at once, and rejects all others. A request or watch that it forwards to krop holds one of
// these seats while it runs or waits, and each of krop's calls needs another. One budget for each shard counts them all.
package seats

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"

	"go.opendefense.cloud/krop/pkg/budget"
)

// callPatience is how long a call waits for a seat. Its request holds one meanwhile.
const callPatience = 10 * time.Second

// Budget has this replica's part of the seats on each shard. Safe for concurrent use.
type Budget struct {
	limits  budget.Limits
	shardOf func(logicalcluster.Name) string

	mutex      sync.Mutex // also guards each shard
	replicas   int
	shards     map[string]*shard
	ownWatches ownWatches
}

// New returns the budget of a single replica. shardOf names the shard of a workspace without asking a server.
func New(limits budget.Limits, shardOf func(logicalcluster.Name) string) *Budget {
	registerMetrics()
	return &Budget{limits: limits, shardOf: shardOf, replicas: 1, shards: map[string]*shard{}, ownWatches: ownWatches{}}
}

// OneShard is the shardOf for a kcp with one shard.
func OneShard(logicalcluster.Name) string { return "" }

// SetReplicas divides the seats among so many replicas. It ends the watches that no longer fit. Requests and calls soon end by themselves.
func (b *Budget) SetReplicas(replicas int) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	b.replicas = max(1, replicas)
	for _, s := range b.shards {
		s.resize(b.part())
	}
}

func (b *Budget) part() int { return max(minSize, b.limits.Of(budget.RequestsPerShard)/b.replicas) }

func (b *Budget) shard(cluster logicalcluster.Name) *shard {
	name := b.shardOf(cluster)
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.shards[name] == nil {
		b.shards[name] = newShard(name, b.part())
		b.shards[name].promised, b.shards[name].window = promisedWatches(b.limits), windowOf(b.limits)
	}
	return b.shards[name]
}

// releasing returns a function that runs give once, and passes the free seat on.
func (b *Budget) releasing(s *shard, give func()) func() {
	return sync.OnceFunc(func() {
		b.mutex.Lock()
		defer b.mutex.Unlock()
		give()
		s.grant()
	})
}

// Admit takes a seat for a request that a shard has forwarded. It never waits, since a waiting request holds a seat too. It fails
// with *budget.Over.
func (b *Budget) Admit(work Work) (release func(), err error) {
	s, who := b.shard(work.Tenant), work.requests()
	b.mutex.Lock()
	defer b.mutex.Unlock()
	seats, free := seatsOfWrite(s.watchesThatSee(work.Writes)*b.replicas), s.free(who)
	if s.isEmpty(who.level) { // parents may wait for it, and have left only one seat
		seats = max(1, min(seats, free))
	}
	if seats > free {
		rejections.WithLabelValues(s.name, useRequest).Inc()
		return nil, b.limits.Exceeded(budget.RequestsPerShard, "the last ones are kept for workspaces that have fewer")
	}
	s.add(who, seats)
	return b.releasing(s, func() { s.add(who, -seats) }), nil
}

// call waits for its seats on the shard of a workspace.
func (b *Budget) call(ctx context.Context, target logicalcluster.Name, work Work) (release func(), err error) {
	s, call := b.shard(target), &waitingCall{holder: work.calls(), flow: flowOf(ctx, target, work.calls()), granted: make(chan struct{})}
	b.mutex.Lock()
	call.seats = seatsOfWrite(len(b.ownWatches[work.Writes]) * b.replicas)
	if s.exceedsShare(call) {
		pacedCalls.WithLabelValues(s.name).Inc()
	}
	if !s.start(call) {
		s.waiting = append(s.waiting, call)
	}
	b.mutex.Unlock()
	select {
	case <-call.granted:
	case <-ctx.Done():
		if b.giveUp(s, call) {
			return nil, b.whyEnded(ctx, s, call)
		}
	case <-time.After(callPatience):
		if b.giveUp(s, call) {
			return nil, b.tooLate(s, call, "for "+callPatience.String())
		}
	}
	return b.releasing(s, func() {
		s.add(call.holder, -call.seats)
		count(s.flows, call.flow, -1)
	}), nil
}

// whyEnded keeps a call that was never sent from passing for one that kcp has not answered.
func (b *Budget) whyEnded(ctx context.Context, s *shard, call *waitingCall) error {
	if call.flow == (holder{}) || !errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return ctx.Err()
	}
	return b.tooLate(s, call, "until its deadline")
}

// tooLate names the limit that has kept a call waiting.
func (b *Budget) tooLate(s *shard, call *waitingCall, howLong string) error {
	waited := "a call has waited " + howLong
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if s.fillsWindow(call.flow) {
		return budget.Limits{budget.CallsPerConsumer: s.window}.Exceeded(budget.CallsPerConsumer, waited)
	}
	rejections.WithLabelValues(s.name, useCall).Inc()
	return b.limits.Exceeded(budget.RequestsPerShard, waited)
}

// giveUp is false if the call has just got a seat.
func (b *Budget) giveUp(s *shard, call *waitingCall) bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	at := slices.Index(s.waiting, call)
	if at >= 0 {
		s.waiting = slices.Delete(s.waiting, at, at+1)
	}
	return at >= 0
}
