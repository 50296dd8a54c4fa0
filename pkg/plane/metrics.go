package plane

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

var (
	calls = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "plane", Name: "calls_total",
		Help:           "Calls of krop to the API servers of children, by plane and answer: ok, the code of an error, unreachable, busy if krop's own limit was reached, canceled or error.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"target", "code"})

	callDuration = metrics.NewHistogramVec(&metrics.HistogramOpts{
		Namespace: "krop", Subsystem: "plane", Name: "call_duration_seconds",
		Help:           "Duration of calls to the API servers of children, including the time that they wait for krop's own limits.",
		Buckets:        metrics.ExponentialBuckets(0.002, 2.5, 12),
		StabilityLevel: metrics.ALPHA,
	}, []string{"target"})

	registerMetrics = sync.OnceFunc(func() { legacyregistry.MustRegister(calls, callDuration) })
)

func observe(target v1alpha1.Target, err error, began time.Time) {
	calls.WithLabelValues(string(target), codeOf(err)).Inc()
	callDuration.WithLabelValues(string(target)).Observe(time.Since(began).Seconds())
}

func codeOf(err error) string {
	status, answered := answer(err)
	switch {
	case err == nil:
		return "ok"
	case errors.Is(err, ErrNotReachable):
		return "unreachable"
	case budget.IsBusy(err):
		return "busy"
	case answered:
		return strconv.Itoa(int(status.Code))
	case errors.Is(err, context.Canceled):
		return "canceled"
	default:
		return "error"
	}
}
