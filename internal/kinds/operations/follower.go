package operations

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/internal/api/ownkind"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/internal/kinds/follow"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const (
	// maxPause is how soon a follower notices what has no event: another owner, a blueprint that is back, or a jump of the clock.
	maxPause = 5 * time.Second
	// retryPause follows a pass that has failed.
	retryPause = time.Second
	// reloadPeriod is how soon a follower finds a run that a failed request has created.
	reloadPeriod = time.Minute
	// passTimeout bounds a pass. One that has to record thousands of instances goes on in the next.
	passTimeout = 30 * time.Second
)

// follower looks after the Operation of one name. Only its own goroutine uses its session.
type follower struct {
	*Controller
	key  v1alpha1.InstanceKey
	loop *follow.Loop
	// mustReload says that a user has deleted a run.
	mustReload atomic.Bool
	// session is nil unless this replica owns the Operation.
	session *session
}

// session is what a follower has in memory while it owns an Operation. All of it can be read again from etcd.
type session struct {
	*executor
	wake func()
	// running ends with the session. Workers and the feed run under it.
	running context.Context
	stop    context.CancelFunc

	workers
	changes
	access
	provider deletion.Provider
	// request is the annotation for which the runs were loaded, and loadedAt when that was.
	request  string
	loadedAt time.Time
}

// Run implements follow.Follower.
func (f *follower) Run(ctx context.Context) {
	ctx = klog.NewContext(ctx, klog.FromContext(ctx).WithValues("cluster", f.key.Cluster, "operation", f.key.Name))
	defer f.endSession()
	f.loop.Repeat(ctx, func(ctx context.Context) (time.Duration, bool) {
		pause, err := f.check(ctx)
		if errors.Is(err, errGone) {
			f.endSession()
			return maxPause, false
		}
		if err != nil && ctx.Err() == nil && !apierrors.IsConflict(err) {
			klog.FromContext(ctx).V(1).Info("operation can't be reconciled now", "err", err)
		}
		if err != nil {
			return retryPause, true
		}
		return pause, true
	})
}

var errGone = errors.New("the Operation is gone")

func (f *follower) check(running context.Context) (time.Duration, error) {
	ctx, cancel := context.WithTimeout(running, passTimeout)
	defer cancel()
	stored, err := f.operations.Get(ctx, f.key)
	if apierrors.IsNotFound(err) {
		return 0, errGone
	} else if err != nil {
		return 0, err
	}
	op, err := ownkind.Decode[v1alpha1.Operation](stored)
	isOurs := f.Owns(f.key.Cluster)
	if f.session != nil && (!isOurs || f.session.op.UID != op.UID) {
		f.endSession()
	}
	// Until all blueprints are loaded, any of them may seem to be missing.
	if err != nil || !isOurs || !f.Catalog.Synced() {
		return retryPause, err
	}
	if f.session == nil {
		if f.session, err = f.newSession(ctx, running, op); err != nil {
			return 0, err
		}
	}
	if f.mustReload.Swap(false) {
		f.session.loadedAt = time.Time{}
	}
	return f.session.pass(ctx, stored, op)
}

func (f *follower) newSession(ctx, running context.Context, op *v1alpha1.Operation) (*session, error) {
	secret, err := f.rootSecret(ctx)
	if err != nil {
		return nil, err
	}
	keys, err := newKeys(secret, string(op.UID))
	if err != nil {
		return nil, err
	}
	s := &session{executor: &executor{Controller: f.Controller, op: &compiled{Operation: op, provider: f.key.Cluster}, keys: keys}, wake: f.loop.Wake}
	s.known, s.working, s.removals = map[string]*v1alpha1.OperationRun{}, map[string]*worker{}, make(slots, maxRemovals)
	s.lost = storedLoss(op)
	s.running, s.stop = context.WithCancel(running)
	return s, nil
}

func (f *follower) endSession() {
	if f.session != nil {
		f.session.stop()
		f.session.goroutines.Wait()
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
	// unready is about a Function that is not ready.
	unready string
	// throttled is an object whose changes are slowed down.
	throttled *v1alpha1.RunObject
}

func (s *session) pass(ctx context.Context, stored *unstructured.Unstructured, op *v1alpha1.Operation) (time.Duration, error) {
	p := &pass{session: s, current: op, status: *op.Status.DeepCopy(), now: s.Clock.Now()}
	p.next = p.now.Add(maxPause)
	p.blocked = s.adopt(op)
	p.collect()
	if request := op.Annotations[v1alpha1.AnnotationRun]; request != s.request || time.Since(s.loadedAt) > reloadPeriod {
		if err := s.load(ctx); err != nil {
			return 0, err
		}
		s.request = request
	}
	if err := p.checkProvider(ctx); err != nil {
		return 0, err
	}
	if op.DeletionTimestamp != nil {
		return retryPause, p.finalize(ctx, stored)
	}
	if _, err := s.runnable(op); p.blocked == nil {
		p.blocked = err
	}
	var err, failure error
	if p.unready, err = p.unreadyFunction(ctx); err != nil {
		return 0, err
	}
	if p.blocked == nil {
		failure = p.trigger(ctx)
		p.removeDeleted()
		p.startRuns()
		p.trimHistory()
		p.reviewAccess()
	} else {
		p.removeDeleted()
		p.holdAll()
	}
	// Pauses get up to a fifth longer.
	return p.next.Sub(p.now) * 4 / 5, cmp.Or(failure, p.report(ctx, stored))
}

// adopt compiles a new generation. Runs that have begun keep theirs. It only fails if krop has changed since the spec was admitted.
func (s *session) adopt(op *v1alpha1.Operation) error {
	if s.slots != nil && s.op.Generation == op.Generation {
		return nil
	}
	parsed, errs := compile(op, s.Limits)
	if len(errs) > 0 {
		return errs.ToAggregate()
	}
	next := &executor{Controller: s.Controller, op: parsed, keys: s.keys, slots: s.slots}
	if cap(next.slots) != parsed.parallelism() {
		next.slots = make(slots, parsed.parallelism())
	}
	s.executor, s.isDoubted = next, true
	return nil
}

// lookAgain asks for a pass at a time.
func (p *pass) lookAgain(at time.Time) {
	if at.After(p.now) && at.Before(p.next) {
		p.next = at
	}
}
