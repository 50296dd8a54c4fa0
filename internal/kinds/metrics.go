package kinds

import (
	"errors"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

const resultDone, resultWaiting, resultError = "done", "waiting", "error"

var (
	passes = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "kind", Name: "passes_total",
		Help:           "Reconciliations of Hosts, Functions, Operations and Packages. The result is done, waiting or error.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"kind", "result"})

	passDuration = metrics.NewHistogramVec(&metrics.HistogramOpts{
		Namespace: "krop", Subsystem: "kind", Name: "pass_duration_seconds",
		Help:           "Duration of reconciliations of Hosts, Functions, Operations and Packages.",
		Buckets:        metrics.ExponentialBuckets(0.005, 3, 10),
		StabilityLevel: metrics.ALPHA,
	}, []string{"kind"})

	panics = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "kind", Name: "panics_total",
		Help:           "Recovered panics in the controllers of Hosts, Functions, Operations and Packages. Each is a bug.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"kind"})

	register = sync.OnceFunc(func() { legacyregistry.MustRegister(passes, passDuration, panics) })
)

// registerMetrics also makes a kind's series, so that they are 0, and not missing.
func registerMetrics(kind string) {
	register()
	passes.WithLabelValues(kind, resultError)
	passDuration.WithLabelValues(kind)
	panics.WithLabelValues(kind)
}

func observe(kind string, began time.Time, err error) {
	passes.WithLabelValues(kind, resultOf(err)).Inc()
	passDuration.WithLabelValues(kind).Observe(time.Since(began).Seconds())
}

func resultOf(err error) string {
	switch {
	case err == nil, errors.Is(err, ErrGone):
		return resultDone
	case errors.Is(err, ErrWaiting), apierrors.IsConflict(err):
		return resultWaiting
	default:
		return resultError
	}
}
