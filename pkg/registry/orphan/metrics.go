package orphan

import (
	"strconv"
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

var (
	orphans = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "gc", Name: "orphans",
		Help:           "Orphans by their cause, and by whether krop deletes something when their grace period ends. Every replica counts all of them.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"cause", "expires"})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(orphans)
		for _, expires := range []string{"true", "false"} { // so that sums are 0, and not missing
			orphans.WithLabelValues(string(v1alpha1.CauseInstanceAbsent), expires)
		}
	})
)

func count(spec v1alpha1.OrphanSpec, change float64) {
	orphans.WithLabelValues(string(spec.Cause), strconv.FormatBool(spec.DeleteAfter != nil)).Add(change)
}
