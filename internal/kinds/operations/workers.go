package operations

import (
	"context"
	"errors"
	"maps"
	"math"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// workerPause follows a worker that has failed, before the next one takes its run.
	workerPause = 2 * time.Second
	// maxRemovals is how many runs of an Operation are deleted at one time.
	maxRemovals = 8
)

// workers has the runs of an Operation that are not part of another, and at most one goroutine for each.
type workers struct {
	known   map[string]*v1alpha1.OperationRun
	working map[string]*worker
	// isLoaded is false while etcd may have runs or deletions that are not known.
	isLoaded   bool
	goroutines sync.WaitGroup
}

type task int

const (
	executing task = iota
	explaining
	cancelling
	removing
)

type worker struct {
	task task
	stop context.CancelFunc
	done chan struct{}
	// left is the run as the worker has left it in etcd; nil if that is not known, or if it is gone.
	left   *v1alpha1.OperationRun
	isGone bool
}

// remember keeps what a follower needs of a run.
func (w *workers) remember(run *v1alpha1.OperationRun) {
	kept := *run
	kept.ManagedFields, kept.Status.Answer, kept.Status.Outputs, kept.Status.Results = nil, nil, nil, nil
	if before := w.known[run.Name]; before != nil && before.DeletionTimestamp != nil { // a worker may report late
		kept.DeletionTimestamp = before.DeletionTimestamp
	}
	w.known[run.Name] = &kept
}

func (s *session) load(ctx context.Context) error {
	runs, err := s.runs.of(ctx, s.op.Operation)
	if err != nil {
		return err
	}
	clear(s.known)
	for _, run := range runs {
		s.remember(run.OperationRun)
	}
	s.isLoaded = true
	return nil
}

// create stores a run, unless its trigger has one already.
func (s *session) create(ctx context.Context, run *storedRun) error {
	err := s.runs.save(ctx, run)
	if apierrors.IsAlreadyExists(err) {
		run, err = s.runs.get(ctx, s.op.provider, run.Name)
	}
	if err == nil {
		s.remember(run.OperationRun)
	} else {
		s.isLoaded = false // it may have been stored all the same
	}
	return err
}

func (w *workers) byAge() []*v1alpha1.OperationRun {
	return slices.SortedFunc(maps.Values(w.known), byAge)
}

func (w *workers) unfinished() []*v1alpha1.OperationRun {
	return slices.DeleteFunc(w.byAge(), func(run *v1alpha1.OperationRun) bool { return run.Status.State.IsFinished() })
}

// assign starts a worker for a run. One with another task is stopped first, and a later pass starts the new one.
func (s *session) assign(name string, task task, do func(*executor, context.Context, *storedRun) error) {
	if other := s.working[name]; other != nil {
		if other.task != task {
			other.stop()
		}
		return
	}
	ctx, stop := context.WithCancel(s.running)
	w, with := &worker{task: task, stop: stop, done: make(chan struct{})}, s.executor
	s.working[name] = w
	s.goroutines.Go(func() {
		defer s.loop.Wake()
		defer close(w.done)
		defer stop()
		if err := recovering(ctx, func() error { return w.run(ctx, with, name, do) }); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).V(1).Info("work on a run is postponed", "err", err)
			_ = concurrent.Sleep(ctx, workerPause) // the worker ends either way
		}
	})
}

func (w *worker) run(ctx context.Context, with *executor, name string, do func(*executor, context.Context, *storedRun) error) error {
	run, err := with.runs.get(ctx, with.op.provider, name)
	if w.isGone = apierrors.IsNotFound(err); w.isGone {
		return nil
	} else if err != nil {
		return err
	}
	if err = do(with, ctx, run); err == nil {
		w.left, w.isGone = run.OperationRun, w.task == removing
	} else if wait, hasReason := errors.AsType[*waitError](err); hasReason {
		if stored, err := with.runs.get(ctx, with.op.provider, name); err == nil { // without what the attempt has changed
			_ = with.explain(ctx, stored, wait.Error()) // the next worker tries again
		}
	}
	return err
}

// collect takes the results of the workers that have returned.
func (p *pass) collect() {
	for name, w := range p.working {
		select {
		case <-w.done:
		default:
			continue
		}
		if delete(p.working, name); w.isGone {
			delete(p.known, name)
		} else if w.left != nil {
			p.remember(w.left)
			if isFailure(w.left) {
				p.doubt()
				p.warn(v1alpha1.ReasonOperationFailed, describeRun(w.left)+": "+w.left.Status.Message)
			}
		}
	}
}

// startRuns applies the concurrency policy to the unfinished runs. Dry runs neither wait nor make others wait.
func (p *pass) startRuns() {
	runs := p.unfinished()
	p.queue.update(p.op, runs)
	newest := map[types.UID]string{}
	for _, run := range runs {
		if !run.Spec.DryRun && run.DeletionTimestamp == nil {
			newest[subjectOf(run)] = run.Name
		}
	}
	policy, most := p.op.concurrency(), 1
	if policy == v1alpha1.ConcurrencyAllow {
		most = math.MaxInt
	}
	for _, run := range runs {
		switch subject := subjectOf(run); {
		case run.DeletionTimestamp != nil: // others wait until its Jobs are deleted
		case policy == v1alpha1.ConcurrencyReplace && !run.Spec.DryRun && newest[subject] != run.Name:
			p.assign(run.Name, cancelling, func(e *executor, ctx context.Context, run *storedRun) error {
				return e.cancel(ctx, run, tryObjects, "a newer run has replaced it")
			})
		case p.op.isBatch(run), p.queue.begin(run.Name, subject, most): // the parts of a batch wait, each for itself
			p.assign(run.Name, executing, (*executor).execute)
		default:
			p.hold(run, waiting+" for an earlier run, since spec.concurrencyPolicy is "+string(policy))
		}
	}
}

func (p *pass) trimHistory() { p.removeRuns(expired(p.op, p.byAge(), p.Limits), deleteObjects) }

// removeDeleted removes the runs that users have deleted.
func (p *pass) removeDeleted() {
	p.removeRuns(slices.DeleteFunc(p.byAge(), func(run *v1alpha1.OperationRun) bool { return run.DeletionTimestamp == nil }), farewellOf(p.current, deleteObjects))
}

func (p *pass) removeRuns(runs []*v1alpha1.OperationRun, how farewell) {
	for _, run := range runs {
		p.assign(run.Name, removing, func(e *executor, ctx context.Context, run *storedRun) error {
			release, err := e.slots.Acquire(ctx, slotKey{task: removing}, maxRemovals)
			if err != nil {
				return err
			}
			defer release()
			return e.remove(ctx, run, how)
		})
	}
}
