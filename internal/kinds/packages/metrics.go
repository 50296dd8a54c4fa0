package packages

import (
	"sync"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

var (
	resolutions = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "package", Name: "resolutions_total",
		Help:           "Writes of Packages that have asked a registry. The result is resolved, rejected or unavailable.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"result"})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(resolutions)
		resolutions.WithLabelValues("resolved") // so that sums are 0, and not missing
	})
)

func countResolution(err error) {
	result := "resolved"
	if apierrors.IsServiceUnavailable(err) {
		result = "unavailable"
	} else if err != nil {
		result = "rejected"
	}
	resolutions.WithLabelValues(result).Inc()
}
