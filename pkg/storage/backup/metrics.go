package backup

import (
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

// Only a server with a schedule registers these, so that their alerts are silent for others.
var (
	lastSuccess = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "backup", Name: "last_success_timestamp_seconds",
		Help:           "When the newest complete backup of this storage in --backup-dir was taken, or 0 if there is none. Absent without that flag.",
		StabilityLevel: metrics.ALPHA,
	})

	plannedInterval = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "backup", Name: "interval_seconds",
		Help:           "Planned time between two scheduled backups.",
		StabilityLevel: metrics.ALPHA,
	})

	failures = metrics.NewCounter(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "backup", Name: "failures_total",
		Help:           "Failed attempts to take a scheduled backup, or to delete old ones.",
		StabilityLevel: metrics.ALPHA,
	})

	registerMetrics = sync.OnceFunc(func() { legacyregistry.MustRegister(lastSuccess, plannedInterval, failures) })
)
