package operations

import (
	"slices"
	"sync"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// notReady stands for the opposite of the condition Ready.
const notReady = "NotReady"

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

	unhealthy = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "operation", Name: "conditions",
		Help:           "Operations of this replica for which a condition is true. The condition is Failing, Overdue or NotReady.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"condition"})
	countedConditions = []string{v1alpha1.ConditionFailing, v1alpha1.ConditionOverdue, notReady}

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(runsByState, runDuration, unhealthy)
		runsByState.WithLabelValues(string(v1alpha1.RunFailed)) // so that sums are 0, and not missing
		for _, each := range countedConditions {
			unhealthy.WithLabelValues(each)
		}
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

// count replaces what the session's Operation adds to the metrics.
func (s *session) count(status v1alpha1.OperationStatus) {
	now := slices.DeleteFunc(slices.Clone(countedConditions), func(each string) bool { return !meta.IsStatusConditionTrue(status.Conditions, each) })
	if ready := meta.FindStatusCondition(status.Conditions, v1alpha1.ConditionReady); ready != nil && ready.Status != metav1.ConditionTrue && status.ProviderLostAt == nil {
		now = append(now, notReady)
	}
	if slices.Equal(now, s.counted) {
		return
	}
	for _, each := range now {
		unhealthy.WithLabelValues(each).Inc()
	}
	for _, each := range s.counted {
		unhealthy.WithLabelValues(each).Dec()
	}
	s.counted = now
}
