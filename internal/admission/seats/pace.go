package seats

import (
	"context"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
)

// A shard runs out of CPU long before it runs out of seats. So while a neighbour uses it, background passes and floods share one seat,
// and take turns by tenant.

const (
	// floodRequests is how many requests at once are no flood yet. One parent writes twice as many children at once.
	floodRequests = 16
	// neighbourMemory is how long after a request another one is expected.
	neighbourMemory = 2 * time.Second
	// maxTurn is when a call no longer delays the next one. It probably waits for a webhook.
	maxTurn = 50 * time.Millisecond
	// Work is paced for a third of its time at most. So it doesn't time out, however many calls it needs.
	pacedShare = 3
)

// pacing says for how long work is paced at most, and whether the seat rests after each call for as long as the call took.
func (o Origin) pacing() (longest time.Duration, rests bool) {
	switch o {
	case User: // with rests, the writes of a flood would run out of time together, and go on in bursts
		return 8 * time.Second, false
	case Background: // a pass holds a worker and its instance's lock
		return 3 * time.Second, true
	default: // the delays of nested writes add up in their parent
		return time.Second, false
	}
}

// neighbours are the last two tenants with an interactive request, the latest first. Two are enough to find one beside any tenant.
type neighbours [2]struct {
	tenant logicalcluster.Name
	at     time.Time
}

func (n *neighbours) note(tenant logicalcluster.Name) {
	if n[0].tenant != tenant {
		n[1] = n[0]
	}
	n[0].tenant, n[0].at = tenant, time.Now()
}

func (n *neighbours) existBeside(tenant logicalcluster.Name) bool {
	other := n[0]
	if other.tenant == tenant {
		other = n[1]
	}
	return time.Since(other.at) < neighbourMemory
}

// Pace returns when a call to a workspace may begin. done has to be called after it. A nil budget paces nothing.
func (b *Budget) Pace(ctx context.Context, target logicalcluster.Name) (done func()) {
	work, known := workFrom(ctx)
	if b == nil || !known {
		return func() {}
	}
	s := b.shard(target)
	if !b.isPaced(work, s) {
		return func() {}
	}
	pacedCalls.WithLabelValues(s.name).Inc()
	paced, rests := work.Origin.pacing()
	if deadline, ok := ctx.Deadline(); ok {
		paced = min(paced, deadline.Sub(work.began)/pacedShare)
	}
	waiting, cancel := context.WithDeadline(ctx, work.began.Add(paced))
	defer cancel()
	release, err := s.turn.Acquire(waiting, work.Tenant.String())
	if err != nil {
		return func() {}
	}
	turn, end := context.WithTimeout(ctx, maxTurn)
	began := time.Now()
	context.AfterFunc(turn, func() {
		if took := time.Since(began); rests {
			time.Sleep(min(took, maxTurn-took))
		}
		release()
	})
	return end
}

func (b *Budget) isPaced(work Work, on *shard) bool {
	home, most := b.shard(work.Tenant), floodRequests
	if work.Origin == Parent {
		most *= 2
	}
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return (work.Origin == Background || home.requests[work.requests()] > most) && on.neighbours.existBeside(work.Tenant)
}
