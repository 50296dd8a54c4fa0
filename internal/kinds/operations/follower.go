package operations

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/client-go/util/flowcontrol"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

const (
	// maxPause is how soon a follower notices what has no event: a blueprint, Function or Host that is back, or a jump of the clock. Such a
	// pass reads only from memory.
	maxPause = 5 * time.Second
	// syncPause follows a pass before the blueprints are loaded.
	syncPause = time.Second
	// passTimeout bounds a pass. One that has to record thousands of instances goes on in the next.
	passTimeout = 30 * time.Second
)

// follower looks after the Operation of one name. Other goroutines only add notices, and wake its loop.
type follower struct {
	*Controller
	loop    *kinds.Loop
	notices notices
	// last is the Operation as it was last read or written; may be nil. Immutable.
	last *v1alpha1.Operation
	// session is nil unless this replica owns the Operation.
	session *session
}

var _ kinds.Reconciler = &follower{}

// session is what a follower has in memory while it owns an Operation. All of it can be read again from etcd.
type session struct {
	*executor
	loop *kinds.Loop
	// running ends with the session. Workers and the feed run under it.
	running context.Context
	stop    context.CancelFunc
	// generation is the one that was compiled; 0 if none was.
	generation int64
	// counted are the conditions for which the Operation is in the metrics.
	counted []string

	workers
	changes
	access
}

// Reconcile implements kinds.Reconciler.
func (f *follower) Reconcile(ctx context.Context) (time.Duration, error) {
	if noticed := f.notices.take(); f.session != nil && slices.ContainsFunc(noticed, f.session.isNews) {
		f.session.isLoaded = false
	}
	op, err := f.read(ctx)
	isOurs := f.Owns(f.loop.Key.Cluster)
	if f.session != nil && (!isOurs || errors.Is(err, kinds.ErrGone) || err == nil && f.session.op.UID != op.UID) {
		f.Close()
	}
	switch {
	case err != nil, !isOurs:
		return 0, err
	case !f.Catalog.Synced(): // any blueprint may seem to be missing
		return syncPause, nil
	case f.session == nil:
		if f.session, err = f.newSession(ctx, op); err != nil {
			return 0, err
		}
	}
	now := f.Clock.Now()
	p := &pass{session: f.session, current: op, status: *op.Status.DeepCopy(), now: now, next: now.Add(maxPause)}
	err = p.run(ctx)
	f.last = p.current
	return min(max(p.next.Sub(f.Clock.Now()), time.Millisecond), maxPause), err
}

// read asks etcd only if the watch cache has another version than the last. The cache alone may lack the status of the last pass.
func (f *follower) read(ctx context.Context) (*v1alpha1.Operation, error) {
	if cached, err := f.operations.Records.GetCached(ctx, f.loop.Key.Record()); err == nil && f.last != nil && cached.GetResourceVersion() == f.last.ResourceVersion {
		return f.last, nil
	}
	op, err := f.operations.Get(ctx, f.loop.Key)
	if err == nil {
		f.last = op
	}
	return op, err
}

func (f *follower) newSession(ctx context.Context, op *v1alpha1.Operation) (*session, error) {
	secret, err := f.rootSecret(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := newKeys(secret, string(op.UID))
	if err != nil {
		return nil, err
	}
	due, err := loadBacklog(ctx, f.Changes, op.UID)
	if err != nil {
		return nil, err
	}
	reads := f.Limits.Of(budget.JobReads)
	s := &session{loop: f.loop, executor: &executor{
		Controller: f.Controller, op: &compiled{Operation: op, provider: f.loop.Key.Cluster},
		shared: &shared{keys: keys, backlog: due, queue: queue{wake: f.loop.Wake}, jobReads: flowcontrol.NewTokenBucketRateLimiter(float32(reads), reads)},
	}}
	s.known, s.working, s.lost = map[string]*v1alpha1.OperationRun{}, map[string]*worker{}, storedLoss(op)
	s.running, s.stop = context.WithCancel(f.loop.Context())
	return s, nil
}

// Close implements kinds.Reconciler. It ends the session.
func (f *follower) Close() {
	if f.session != nil {
		f.session.stop()
		f.session.goroutines.Wait()
		f.session.count(v1alpha1.OperationStatus{})
		f.session = nil
	}
}

// pass is one look at an Operation.
type pass struct {
	*session
	// current is the Operation as it is stored, and status what its status is to be.
	current *v1alpha1.Operation
	status  v1alpha1.OperationStatus
	now     time.Time
	// next is when the next pass is needed.
	next time.Time
	// blocked says why triggers and runs wait, and problem why changes of some objects are not seen.
	blocked, problem error
	// unready is about a Function that is not ready, and unusable about a Host.
	unready, unusable string
	// throttled is an object whose changes are slowed down.
	throttled *v1alpha1.RunObject
	// missed says which scheduled time this pass has given up.
	missed string
}

func (p *pass) run(ctx context.Context) (err error) {
	p.blocked = p.adopt(p.current)
	if p.collect(); !p.isLoaded {
		if err := p.load(ctx); err != nil {
			return err
		}
	}
	provider, err := p.checkProvider(ctx)
	if err != nil {
		return err
	}
	if p.current.DeletionTimestamp != nil {
		return p.finalize(ctx, provider)
	}
	served, err := p.runnable(p.current)
	if p.blocked == nil {
		p.blocked = err
	}
	if p.unready, err = p.unreadyFunction(ctx); err != nil {
		return err
	}
	if p.unusable, err = p.unusableHost(ctx); err != nil {
		return err
	}
	if err := p.pruneBacklog(ctx); err != nil {
		return err
	}
	p.queue.update(p.op, p.unfinished())
	if p.removeDeleted(); p.blocked != nil {
		p.holdAll()
		return p.report(ctx)
	}
	failure := p.trigger(ctx)
	p.startRuns()
	p.trimHistory()
	p.reviewAccess(served)
	return cmp.Or(failure, p.report(ctx))
}

// adopt compiles a new generation. Runs that have begun keep theirs. It only fails if krop has changed since the spec was admitted.
func (s *session) adopt(op *v1alpha1.Operation) error {
	if s.generation == op.Generation {
		return nil
	}
	parsed, errs := compile(op, s.Limits)
	if len(errs) > 0 {
		return errs.ToAggregate()
	}
	s.executor, s.generation = &executor{Controller: s.Controller, shared: s.shared, op: parsed}, op.Generation
	s.doubt()
	return nil
}

// lookAgain asks for a pass at a time.
func (p *pass) lookAgain(at time.Time) {
	if at.After(p.now) && at.Before(p.next) {
		p.next = at
	}
}
