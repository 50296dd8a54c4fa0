package operations

import (
	"context"
	"fmt"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
)

// No label has a value that a tenant can choose.
var (
	runsByState = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "operation", Name: "runs_total",
		Help:           "Finished runs of Operations, without dry runs. The state is Succeeded, Failed, Skipped or Cancelled.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"state"})

	runDuration = metrics.NewHistogram(&metrics.HistogramOpts{
		Namespace: "krop", Subsystem: "operation", Name: "run_duration_seconds",
		Help:           "Time from the first attempt of a run to its end.",
		Buckets:        metrics.ExponentialBuckets(0.1, 3, 11),
		StabilityLevel: metrics.ALPHA,
	})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(runsByState, runDuration)
		runsByState.WithLabelValues(string(v1alpha1.RunFailed)) // so that sums are 0, and not missing
	})
)

func observe(run *v1alpha1.OperationRun) {
	if run.Spec.DryRun {
		return
	}
	runsByState.WithLabelValues(string(run.Status.State)).Inc()
	if run.Status.StartTime != nil {
		runDuration.Observe(run.Status.CompletionTime.Sub(run.Status.StartTime.Time).Seconds())
	}
}

// report stores the status if it has changed.
func (p *pass) report(ctx context.Context, stored *unstructured.Unstructured) error {
	p.status.ObservedGeneration = p.current.Generation
	p.summarizeRuns()
	p.set(p.ready())
	if p.throttled == nil {
		meta.RemoveStatusCondition(&p.status.Conditions, v1alpha1.ConditionThrottled)
	} else {
		message := fmt.Sprintf("runs for %s keep changing the value that starts them, and wait longer each time: narrow spec.onChange", describe(*p.throttled))
		if !meta.IsStatusConditionTrue(p.status.Conditions, v1alpha1.ConditionThrottled) {
			p.tell(events.Event{Warning: true, Reason: v1alpha1.ReasonTriggersItself, Message: message})
		}
		p.set(metav1.Condition{Type: v1alpha1.ConditionThrottled, Status: metav1.ConditionTrue, Reason: v1alpha1.ReasonTriggersItself, Message: message})
	}
	if equality.Semantic.DeepEqual(p.status, p.current.Status) {
		return nil
	}
	next, err := withStatus(stored, &p.status)
	if err == nil {
		_, err = p.operations.Record(ctx, stored, next)
	}
	return err
}

func (p *pass) set(condition metav1.Condition) {
	condition.ObservedGeneration, condition.Message = p.current.Generation, engine.Truncated(condition.Message)
	meta.SetStatusCondition(&p.status.Conditions, condition)
}

func (p *pass) summarizeRuns() {
	status := &p.status
	status.Active, status.LastRun = 0, nil
	var finished *v1alpha1.OperationRun
	for _, run := range p.byAge() {
		state := run.Status.State
		if !state.IsFinished() {
			status.Active++
		}
		if run.Spec.DryRun {
			continue
		}
		if w := p.working[run.Name]; state == v1alpha1.RunPending && w != nil && w.task == executing {
			state = v1alpha1.RunRunning
		}
		if status.LastRun = (&v1alpha1.LastRun{Name: run.Name, State: state}); state == v1alpha1.RunSucceeded || state == v1alpha1.RunFailed {
			finished = run
		}
		if state == v1alpha1.RunSucceeded && !run.Status.CompletionTime.Before(status.LastSuccessfulTime) { // a later one may be deleted
			status.LastSuccessfulTime = new(run.Status.CompletionTime.Rfc3339Copy())
		}
	}
	if finished != nil {
		p.set(succeededOf(finished))
	}
}

func (p *pass) ready() metav1.Condition {
	ready := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, Reason: v1alpha1.ReasonCannotRun}
	switch {
	case p.blocked != nil:
		ready.Message = p.blocked.Error()
	case p.problem != nil:
		ready.Message = p.problem.Error()
	case p.unready != "":
		ready.Reason, ready.Message = v1alpha1.ReasonFunctionUnavailable, p.unready
	case p.lost != "":
		ready.Reason, ready.Message = v1alpha1.ReasonNoAccess, p.lost
	case p.status.Trigger != p.op.trigger():
		ready.Reason, ready.Message = v1alpha1.ReasonPending, "krop reads the values from which changes count"
	case p.op.Spec.Suspend:
		ready.Status, ready.Reason, ready.Message = metav1.ConditionTrue, v1alpha1.ReasonSuspended, "only requests start runs"
	default:
		ready.Status, ready.Reason, ready.Message = metav1.ConditionTrue, v1alpha1.ReasonActive, "triggers start runs"
	}
	return ready
}

// tell records an event on the Operation.
func (p *pass) tell(event events.Event) {
	about := &unstructured.Unstructured{}
	about.SetGroupVersionKind(p.current.GroupVersionKind())
	about.SetName(p.current.Name)
	about.SetUID(p.current.UID)
	p.Events.Record(events.Place{Target: v1alpha1.TargetProvider, Export: v1alpha1.ExportKey{Cluster: logicalcluster.From(p.current)}}, about, event)
}
