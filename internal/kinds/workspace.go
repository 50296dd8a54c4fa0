package kinds

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

// providerPeriod is how often the owner of a workspace asks kcp whether its provider is still there, and how long kcp has to answer.
const providerPeriod = 30 * time.Second

// Providers knows what has become of providers' workspaces. *kcp.Client is one. Both methods return false if they can't tell.
type Providers interface {
	IsEnding(ctx context.Context, cluster logicalcluster.Name) bool
	HasLeft(ctx context.Context, cluster logicalcluster.Name) bool
}

// workspace asks kcp about one provider, for the objects of all kinds.
type workspace struct {
	runtime *Runtime
	cluster logicalcluster.Name
	loops   sets.Set[*Loop] // guarded by the runtime's mutex
	stop    context.CancelFunc

	// wanted takes the earliest time at which an answer may have been asked for.
	wanted chan time.Time
	last   atomic.Pointer[answer]
	// answered tells of each answer, and due of those that call for a pass.
	answered, due concurrent.Signal
}

// answer is what kcp has said about a provider.
type answer struct {
	askedAt time.Time
	ending  bool
	lostAt  *metav1.Time
}

func followWorkspace(runtime *Runtime, cluster logicalcluster.Name) *workspace {
	ctx, stop := context.WithCancel(context.Background())
	w := &workspace{runtime: runtime, cluster: cluster, loops: sets.New[*Loop](), stop: stop, wanted: make(chan time.Time)}
	w.last.Store(&answer{})
	go w.run(ctx)
	return w
}

func (w *workspace) run(ctx context.Context) {
	period := time.NewTicker(providerPeriod)
	defer period.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case since := <-w.wanted:
			if w.last.Load().askedAt.Before(since) {
				w.ask(ctx)
			}
		case <-period.C:
			// No event says that the grace period is over, or that the last user of an object has gone.
			if w.runtime.Owns(w.cluster) && w.ask(ctx).lostAt != nil {
				w.due.Broadcast()
			}
		}
	}
}

func (w *workspace) ask(ctx context.Context) *answer {
	ctx, cancel := context.WithTimeout(ctx, providerPeriod)
	defer cancel()
	last, next := w.last.Load(), &answer{askedAt: time.Now()}
	next.ending = last.ending || w.runtime.Providers.IsEnding(ctx, w.cluster)
	if next.ending || w.runtime.Providers.HasLeft(ctx, w.cluster) {
		next.lostAt = new(metav1.Now().Rfc3339Copy())
		if time.Since(last.askedAt) < maxAnswerAge { // otherwise the provider may have been back meanwhile
			next.lostAt = cmp.Or(last.lostAt, next.lostAt)
		}
	}
	w.last.Store(next)
	if w.answered.Broadcast(); next.ending != last.ending || (next.lostAt == nil) != (last.lostAt == nil) {
		w.due.Broadcast()
	}
	return next
}

// answerSince waits for an answer that was asked for at that time or later. It is nil if ctx ends first.
func (w *workspace) answerSince(ctx context.Context, since time.Time) *answer {
	for {
		answered := w.answered.Changed()
		if last := w.last.Load(); !last.askedAt.Before(since) {
			return last
		}
		select {
		case w.wanted <- since:
		case <-answered:
		case <-ctx.Done():
			return nil
		}
	}
}
