package compose

import (
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

// No label has a value that a tenant can choose, so that metrics don't grow with tenants.
var (
	requests = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "compose", Name: "requests_total",
		Help:           "Creates and updates of instances, dry runs included, by the phase that they ended in and the code of the answer.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"verb", "phase", "code"})

	phaseDuration = metrics.NewHistogramVec(&metrics.HistogramOpts{
		Namespace: "krop", Subsystem: "compose", Name: "phase_duration_seconds",
		Help:           "Duration of each phase of creates and updates of instances, and of the controller's work on them (verb reconcile).",
		Buckets:        metrics.ExponentialBuckets(0.002, 2.5, 12),
		StabilityLevel: metrics.ALPHA,
	}, []string{"verb", "phase"})

	changedChildren = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "compose", Name: "children_total",
		Help:           "Children that were written or deleted, by plane. The action is created, updated, reverted, adopted, deleted or released.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"target", "action"})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(requests, phaseDuration, changedChildren)
	})
)
