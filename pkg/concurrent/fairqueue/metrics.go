package fairqueue

import (
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

var (
	queueDepth = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "gc", Name: "queue_depth",
		Help:           "Instances that wait to be reconciled.",
		StabilityLevel: metrics.ALPHA,
	})

	queueDuration = metrics.NewHistogram(&metrics.HistogramOpts{
		Namespace: "krop", Subsystem: "gc", Name: "queue_duration_seconds",
		Help:           "How long instances wait to be reconciled.",
		Buckets:        metrics.ExponentialBuckets(0.001, 2, 16),
		StabilityLevel: metrics.ALPHA,
	})

	registerMetrics = sync.OnceFunc(func() { legacyregistry.MustRegister(queueDepth, queueDuration) })
)
