package operations

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// progressPeriod is how often a run over all instances stores its counts at most.
const progressPeriod = time.Second

const notStarted = "not started after too many failures (spec.for.maxFailures)"

// batch is a run over all instances. Its parts are its memory: it stores nothing but counts itself. Each part that has begun has a
// goroutine, which uses only the first group of fields.
type batch struct {
	*executor
	// parent is the run as it was at the start.
	parent  *v1alpha1.OperationRun
	reports chan partReport

	run        *storedRun
	goroutines sync.WaitGroup
	// ready are the parts to look at next, and blocked those whose instance had another run at the last look.
	ready, blocked []*storedRun
	hasStartedAll  bool
	// active counts the parts in each phase.
	active   [ended]int
	progress v1alpha1.RunProgress
	// failure is the first part that has failed, and unstarted are those that were left out after too many.
	failure   *storedRun
	unstarted []*storedRun
	// skipped counts the parts for each reason. Most of them are not stored.
	skipped map[string]int
}

// partReport says that a part has entered another phase. The last one hands the part back.
type partReport struct {
	from, to phase
	part     *storedRun
	err      error
}

func (e *executor) executeBatch(ctx context.Context, run *storedRun) (err error) {
	b := &batch{executor: e, parent: run.DeepCopy(), reports: make(chan partReport), run: run, skipped: map[string]int{}}
	endWait(&run.Status)
	run.Status.State, run.Status.Attempts, run.Status.StartTime = v1alpha1.RunRunning, 1, cmp.Or(run.Status.StartTime, new(metav1.Now()))
	if b.ready, err = b.partsLeft(ctx); err != nil {
		return err
	}
	b.queue.list(run.Name, b.ready)
	if err := b.store(ctx); err != nil {
		return err
	}
	if err := b.executeParts(ctx); err != nil {
		return err
	}
	return b.conclude(ctx)
}

func (b *batch) executeParts(ctx context.Context) (err error) {
	defer b.goroutines.Wait()
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	period := time.NewTicker(progressPeriod)
	defer period.Stop()
	for err == nil {
		moved := b.queue.changed.Changed()
		if b.startParts(ctx); b.allActive()+len(b.ready)+len(b.blocked) == 0 {
			return nil
		}
		select {
		case <-moved:
		case report := <-b.reports:
			err = b.take(report)
		case <-period.C:
			if *b.run.Status.Instances != b.progress || b.run.Status.Message != b.whyWaiting() {
				err = b.store(ctx)
			}
		case <-ctx.Done():
			err = ctx.Err()
		}
	}
	return err
}

func (b *batch) allActive() int { return b.active[starting] + b.active[retrying] + b.active[finishing] }

// startParts begins no further part once too many have failed. Those that have begun go on.
func (b *batch) startParts(ctx context.Context) {
	if len(b.ready) == 0 {
		b.ready, b.blocked = b.blocked, nil
	}
	most, spare := 1, int(b.op.maxFailures(b.progress.Total)-b.progress.Failed)
	if b.op.concurrency() == v1alpha1.ConcurrencyAllow {
		most = b.Limits.Of(budget.InstanceRuns)
	}
	for ; len(b.ready) > 0; b.ready[0], b.ready = nil, b.ready[1:] { // a finished part is large
		part := b.ready[0]
		switch isNew, instance := part.object == nil, part.Spec.Instance.UID; {
		case isNew && spare < 0:
			b.unstarted = append(b.unstarted, part)
			b.queue.leave(b.run.Name, instance)
		case b.active[starting] >= b.op.parallelism(), isNew && !b.hasRoom(spare):
			return
		case b.queue.begin(b.run.Name, instance, most):
			b.start(ctx, part)
		case b.queue.isSuperseded(b.run.Name, instance):
			part.Status.State, part.Status.Message = v1alpha1.RunSkipped, "an earlier run for the instance has not finished"
			b.count(part)
		default:
			b.blocked = append(b.blocked, part)
		}
	}
	if !b.hasStartedAll {
		b.hasStartedAll = true
		b.queue.markStarted(b.run.Name)
	}
}

// hasRoom is false while more parts are being retried than may still fail: a broken pipeline would reach all instances meanwhile.
func (b *batch) hasRoom(spareFailures int) bool {
	most := int(b.op.Spec.For.MaxActive)
	return b.active[retrying] <= spareFailures && (most == 0 || b.allActive() < most)
}

func (b *batch) start(ctx context.Context, part *storedRun) {
	b.active[starting]++
	b.goroutines.Go(func() {
		current := starting
		send := func(report partReport) {
			report.from, current = current, report.to
			select {
			case b.reports <- report:
			case <-ctx.Done():
			}
		}
		err := recovering(ctx, func() error { return b.executePart(ctx, part, func(next phase) { send(partReport{to: next}) }) })
		send(partReport{to: ended, part: part, err: err})
	})
}

func (b *batch) take(report partReport) error {
	if b.active[report.from]--; report.to != ended {
		b.active[report.to]++
	} else if report.err == nil {
		b.count(report.part)
	}
	return report.err
}

// count is for a part that has finished.
func (b *batch) count(part *storedRun) {
	b.queue.leave(b.run.Name, part.Spec.Instance.UID)
	switch part.Status.State {
	case v1alpha1.RunSucceeded:
		b.progress.Succeeded++
	case v1alpha1.RunFailed:
		b.progress.Failed++
		b.failure = cmp.Or(b.failure, part)
	default:
		b.progress.Skipped++
		b.skipped[part.Status.Message]++
	}
}

func (b *batch) store(ctx context.Context) error {
	status := &b.run.Status
	if status.Instances, status.Reason, status.Message = new(b.progress), "", b.whyWaiting(); status.Message != "" {
		status.Reason = v1alpha1.ReasonRunWaiting
	}
	return b.runs.save(ctx, b.run)
}

func (b *batch) whyWaiting() string {
	if len(b.blocked) == 0 {
		return ""
	}
	return fmt.Sprintf("%s for an earlier run of %s, such as %s", waiting, v1alpha1.Count(len(b.blocked), "instance"), describe(*b.blocked[0].Spec.Instance))
}

// exceptions explains the instances for which the run has not succeeded. A function's error comes last, since it may be cut off.
func (b *batch) exceptions() string {
	var all []string
	for _, why := range slices.Sorted(maps.Keys(b.skipped)) {
		all = append(all, fmt.Sprintf("skipped %s: %s", v1alpha1.Count(b.skipped[why], "instance"), why))
	}
	if len(b.unstarted) > 0 {
		all = append(all, v1alpha1.Count(len(b.unstarted), "instance")+" "+notStarted)
	}
	if b.failure != nil {
		all = append(all, fmt.Sprintf("failed for %s: %s", describeFirst(*b.failure.Spec.Instance, int(b.progress.Failed)), b.failure.Status.Message))
	}
	return strings.Join(all, "; ")
}

func (b *batch) conclude(ctx context.Context) error {
	for _, part := range b.unstarted {
		if err := b.backlog.record(ctx, part.OperationRun, *skipForNow(notStarted)); err != nil {
			return err
		}
	}
	b.run.Status.Instances = new(b.progress)
	end := ending{state: v1alpha1.RunSucceeded, message: cmp.Or(b.exceptions(), "succeeded for "+v1alpha1.Count(int(b.progress.Total), "instance"))}
	if b.failure != nil {
		end.state = v1alpha1.RunFailed
	}
	return b.finish(ctx, b.run, end)
}
