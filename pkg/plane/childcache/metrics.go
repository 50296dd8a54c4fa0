package childcache

import (
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

var (
	cachedBytes = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "child_cache", Name: "bytes",
		Help:           "Size of the cached children. It is at most --child-cache-bytes.",
		StabilityLevel: metrics.ALPHA,
	})
	reads = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "child_cache", Name: "reads_total",
		Help:           "Reads of the cache of children. The result is hit or miss. A miss costs a call to the child's API server.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"result"})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(cachedBytes, reads)
		reads.WithLabelValues("hit")
		reads.WithLabelValues("miss")
	})
)
