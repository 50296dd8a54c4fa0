package packages

import (
	"errors"
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/internal/clients/artifact"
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
	if errors.Is(err, artifact.ErrUnavailable) {
		result = "unavailable"
	} else if err != nil {
		result = "rejected"
	}
	resolutions.WithLabelValues(result).Inc()
}
