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

	"golang.org/x/sync/errgroup"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// progressPeriod is how often a run over all instances stores its counts at most.
const progressPeriod = time.Second

// batch is a run over all instances. Its parts are its memory: it has nothing but counts itself.
type batch struct {
	*executor
	run *storedRun

	mutex    sync.Mutex
	progress v1alpha1.RunProgress
	// failure is that of the first part that has failed.
	failure string
	// skipped counts the parts for each reason. Most of them are not stored.
	skipped map[string]int
}

func (e *executor) executeBatch(ctx context.Context, run *storedRun) error {
	b := &batch{executor: e, run: run, skipped: map[string]int{}}
	run.Status.State, run.Status.Attempts, run.Status.StartTime = v1alpha1.RunRunning, 1, cmp.Or(run.Status.StartTime, new(metav1.Now()))
	left, err := b.partsLeft(ctx)
	if err != nil {
		return err
	}
	endWait(&run.Status)
	if err := b.store(ctx, b.progress); err != nil {
		return err
	}
	working, stop := context.WithCancel(ctx)
	defer stop()
	ended := make(chan error)
	go func() { ended <- b.executeAll(working, left) }()
	for {
		select {
		case err := <-ended:
			if err != nil {
				return err
			}
			return b.conclude(ctx)
		case <-time.After(progressPeriod):
			if err := b.report(ctx); err != nil {
				stop()
				return cmp.Or(err, <-ended)
			}
		}
	}
}

// partsLeft counts the parts that have finished, and returns the others: first those that have begun, and then new ones.
func (b *batch) partsLeft(ctx context.Context) (left []*storedRun, _ error) {
	stored, err := b.runs.partsOf(ctx, b.run.OperationRun)
	if err != nil {
		return nil, err
	}
	selected, err := b.selected(ctx)
	if err != nil {
		return nil, err
	}
	for _, part := range stored {
		if delete(selected, part.Spec.Instance.UID); part.Status.State.IsFinished() {
			b.count(part)
		} else {
			left = append(left, part)
		}
	}
	b.progress.Total = int32(len(stored) + len(selected))
	// The order of UIDs spreads the load over consumers and shards.
	for _, uid := range slices.Sorted(maps.Keys(selected)) {
		left = append(left, b.newPart(selected[uid]))
	}
	return left, nil
}

func (b *batch) selected(ctx context.Context) (map[types.UID]v1alpha1.RunObject, error) {
	served, err := b.runnable(b.op.Operation)
	if err != nil {
		return nil, err
	}
	instances, err := served.Records.List(ctx)
	selected := make(map[types.UID]v1alpha1.RunObject, len(instances))
	for i := range instances {
		if b.op.Instances.Matches(labels.Set(instances[i].GetLabels())) {
			selected[instances[i].GetUID()] = instanceOf(&instances[i])
		}
	}
	return selected, err
}

func (b *batch) newPart(instance v1alpha1.RunObject) *storedRun {
	of := b.run.Spec
	part := newRun(b.op.Operation, b.op.RunName(of.Trigger, b.run.Name, string(instance.UID)), of.Trigger, of.Time.Time)
	part.Labels[v1alpha1.LabelParentRun] = b.run.Name
	part.Spec.Parent, part.Spec.Instance, part.Spec.Watched, part.Spec.DryRun = b.run.Name, &instance, of.Watched, of.DryRun
	return part
}

// executeAll begins no further part once too many have failed. Those that have begun go on.
func (b *batch) executeAll(ctx context.Context, parts []*storedRun) error {
	running, working := errgroup.WithContext(ctx)
	running.SetLimit(b.op.parallelism())
	var concluding errgroup.Group // the next part doesn't wait for the disk
	concluding.SetLimit(b.op.parallelism())
	for i, part := range parts {
		parts[i] = nil // a finished part is large
		running.Go(func() error {
			if working.Err() != nil || part.object == nil && b.hasStopped() {
				return nil
			}
			succeeded, err := b.work(working, part)
			if succeeded == nil {
				return b.countUnless(err, part)
			}
			concluding.Go(func() error { return b.countUnless(succeeded.conclude(ctx, nil), part) })
			return nil
		})
	}
	return cmp.Or(running.Wait(), concluding.Wait(), ctx.Err())
}

func (b *batch) countUnless(err error, part *storedRun) error {
	if err == nil {
		b.count(part)
	}
	return err
}

func (b *batch) hasStopped() bool {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	return b.progress.Failed > b.op.maxFailures(b.progress.Total)
}

func (b *batch) count(part *storedRun) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	switch part.Status.State {
	case v1alpha1.RunSucceeded:
		b.progress.Succeeded++
	case v1alpha1.RunFailed:
		b.progress.Failed++
		b.failure = cmp.Or(b.failure, describe(*part.Spec.Instance)+": "+part.Status.Message)
	default:
		b.progress.Skipped++
		b.skipped[part.Status.Message]++
	}
}

// report stores the counts if they have changed.
func (b *batch) report(ctx context.Context) error {
	b.mutex.Lock()
	progress := b.progress
	b.mutex.Unlock()
	if stored := b.run.Status.Instances; stored != nil && *stored == progress {
		return nil
	}
	return b.store(ctx, progress)
}

func (b *batch) store(ctx context.Context, progress v1alpha1.RunProgress) error {
	b.run.Status.Instances = &progress
	return b.runs.save(ctx, b.run)
}

func (b *batch) whySkipped() string {
	var reasons []string
	for _, why := range slices.Sorted(maps.Keys(b.skipped)) {
		reasons = append(reasons, fmt.Sprintf("%d: %s", b.skipped[why], why))
	}
	return strings.Join(reasons, "; ")
}

func (b *batch) conclude(ctx context.Context) error {
	done := b.progress
	b.run.Status.Instances = &done
	message := fmt.Sprintf("%d of %d instances have succeeded", done.Succeeded, done.Total)
	if done.Skipped > 0 {
		message += fmt.Sprintf(", %d were skipped (%s)", done.Skipped, b.whySkipped())
	}
	if done.Failed == 0 {
		return b.finish(ctx, b.run, v1alpha1.RunSucceeded, engine.Truncated(message))
	}
	if left := done.Total - done.Succeeded - done.Failed - done.Skipped; left > 0 {
		message += fmt.Sprintf(", %d were not started after too many failures (spec.for.maxFailures)", left)
	}
	return b.finish(ctx, b.run, v1alpha1.RunFailed, engine.Truncated(fmt.Sprintf("%s, and %d have failed, such as %s", message, done.Failed, b.failure)))
}
