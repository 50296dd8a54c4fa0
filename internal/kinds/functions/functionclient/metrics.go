package functionclient

import (
	"errors"
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

// No label has a value that a tenant can choose.
var (
	callsByResult = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "function", Name: "calls_total",
		Help:           "Calls of composition functions. The result is answered, cached, fatal, invalid, timeout or unavailable.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"result"})

	callDuration = metrics.NewHistogram(&metrics.HistogramOpts{
		Namespace: "krop", Subsystem: "function", Name: "call_duration_seconds",
		Help:           "Duration of the calls that were sent to composition functions.",
		Buckets:        metrics.ExponentialBuckets(0.002, 2.5, 11),
		StabilityLevel: metrics.ALPHA,
	})

	// RegisterMetrics adds the metrics of calls to those of the server.
	RegisterMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(callsByResult, callDuration)
		callsByResult.WithLabelValues("answered") // so that sums are 0, and not missing
	})
)

func count(answer reply, err error) { callsByResult.WithLabelValues(resultOf(answer, err)).Inc() }

func resultOf(answer reply, err error) string {
	problem, isProblem := errors.AsType[*Problem](err)
	switch {
	case isProblem && problem.Slow:
		return "timeout"
	case isProblem:
		return "unavailable"
	case err != nil:
		return "invalid"
	case answer.fatal() != nil:
		return "fatal"
	case answer.isCached:
		return "cached"
	default:
		return "answered"
	}
}
