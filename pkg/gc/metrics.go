package gc

import (
	"sync"
	"sync/atomic"
	"time"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/concurrent/fairqueue"
)

// result is how a pass ended; it is the only label, so that metrics don't grow with tenants.
type result string

const (
	resultPaused   result = "paused"   // left as it is
	resultOrphaned result = "orphaned" // kept although nothing wants it
	resultSynced   result = "synced"   // composed without an error
	resultWaiting  result = "waiting"  // done as far as possible; children are still going
	resultFinished result = "finished" // torn down, and released
	resultGone     result = "gone"     // not stored any more
	resultEcho     result = "echo"     // the events were of versions that an earlier pass has observed, or of changes that nothing reads
	resultLocked   result = "locked"   // a request has the lock; put off
	resultFailed   result = "failed"   // will be retried
)

var (
	passes = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "gc", Name: "passes_total",
		Help:           "Reconciliations of instances. The result is synced, failed, paused, orphaned, waiting or finished for a deletion, gone, locked by a request, or echo if nothing was new.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"result"})

	passDuration = metrics.NewHistogram(&metrics.HistogramOpts{
		Namespace: "krop", Subsystem: "gc", Name: "pass_duration_seconds",
		Help:           "Duration of reconciliations of instances.",
		Buckets:        metrics.ExponentialBuckets(0.001, 2, 16),
		StabilityLevel: metrics.ALPHA,
	})

	swept = metrics.NewCounter(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "gc", Name: "orphans_deleted_total",
		Help:           "Orphaned children that were deleted, after their grace period or by name.",
		StabilityLevel: metrics.ALPHA,
	})

	// measured is the queue of the controller that runs.
	measured atomic.Pointer[fairqueue.Queue[trigger]]

	oldestWait = metrics.NewGaugeFunc(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "gc", Name: "queue_oldest_seconds",
		Help:           "Waiting time of the oldest instance in the queue. 0 if the queue is empty.",
		StabilityLevel: metrics.ALPHA,
	}, func() float64 {
		if queue := measured.Load(); queue != nil {
			return queue.OldestWait().Seconds()
		}
		return 0
	})

	sweeps = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "gc", Name: "sweeps_total",
		Help:           "Searches for children without an instance. A sweep that is not complete is tried again.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"complete"})

	instancesByState = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "gc", Name: "instances",
		Help:           "Stored instances by state: ACTIVE, IN_PROGRESS, ERROR or DELETING. Every replica counts all of them.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"state"})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(passes, passDuration, swept, sweeps, instancesByState, fleetInstances, fleetWait, fleetStopped)
		legacyregistry.RawMustRegister(oldestWait)
		// Alerts compare a series with what it was before.
		for _, complete := range []string{"true", "false"} {
			sweeps.WithLabelValues(complete)
		}
		for _, ended := range []result{resultSynced, resultWaiting, resultFinished, resultGone, resultEcho, resultLocked, resultFailed} {
			passes.WithLabelValues(string(ended))
		}
	})
)

func observe(ended result, began time.Time) {
	passes.WithLabelValues(string(ended)).Inc()
	if ended != resultEcho && ended != resultLocked {
		passDuration.Observe(time.Since(began).Seconds())
	}
}
