package footprint

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"
)

const (
	// reportPeriod is about as often as Prometheus scrapes.
	reportPeriod = 30 * time.Second
	// logPercent of the budget is where the alert KropWorkspaceFillsUp fires. No metric names a workspace, so the log does.
	logPercent = 80

	limitOfWorkspace, limitOfProcess = "workspace", "process"
)

var (
	liveGauge = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "memory", Name: "live_bytes",
		Help:           "Heap that was in use at the last garbage collection. Above 75% of the limit, krop rejects growth.",
		StabilityLevel: metrics.ALPHA,
	})
	limitGauge = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "memory", Name: "limit_bytes",
		Help:           "Limit of the garbage collector: GOMEMLIMIT, or 90% of the container's or the machine's memory.",
		StabilityLevel: metrics.ALPHA,
	})
	budgetGauge = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "memory", Name: "workspace_budget_bytes",
		Help:           "Memory that the stored objects of one workspace may take. It is set by --max-memory-per-workspace.",
		StabilityLevel: metrics.ALPHA,
	})
	largestGauge = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "memory", Name: "largest_workspace_bytes",
		Help:           "Estimated memory of the stored objects of the workspace that has the most.",
		StabilityLevel: metrics.ALPHA,
	})
	fullestGauge = metrics.NewGauge(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "memory", Name: "fullest_workspace_ratio",
		Help:           "Highest share that a workspace has used of its own memory budget. At 1 it is full.",
		StabilityLevel: metrics.ALPHA,
	})
	rejections = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "memory", Name: "rejections_total",
		Help:           "Writes that were rejected for lack of memory. The limit is that of the workspace or of the process.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"limit"})

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(liveGauge, limitGauge, budgetGauge, largestGauge, fullestGauge, rejections)
		rejections.WithLabelValues(limitOfWorkspace)
		rejections.WithLabelValues(limitOfProcess)
	})
)

// countRejection takes the result of Budget.reserve.
func countRejection(err error) {
	switch {
	case errors.Is(err, errFull):
		rejections.WithLabelValues(limitOfWorkspace).Inc()
	case errors.Is(err, errMemoryShort):
		rejections.WithLabelValues(limitOfProcess).Inc()
	}
}

func (b *Budget) report(ctx context.Context) {
	var largest int64
	var fullest float64
	for _, workspace := range b.ledger.payers() {
		bytes, limit := b.usedBy(workspace), b.limitOf(workspace)
		largest, fullest = max(largest, bytes), max(fullest, float64(bytes)/float64(limit))
		if bytes > limit/100*logPercent {
			klog.FromContext(ctx).Info("a workspace fills its memory budget", "cluster", workspace, "bytes", bytes, "budget", limit)
		}
	}
	liveGauge.Set(float64(b.heap.live()))
	limitGauge.Set(float64(b.heap.limit()))
	budgetGauge.Set(float64(b.config.PerWorkspace))
	largestGauge.Set(float64(largest))
	fullestGauge.Set(fullest)
}

// reportUnusedBudgets shows a mistyped id. It is no error, since a workspace may get its objects later.
func (b *Budget) reportUnusedBudgets(ctx context.Context) {
	for id := range b.config.OfWorkspace {
		if b.ledger.sumOf(logicalcluster.Name(id)) == 0 {
			klog.FromContext(ctx).Info("--max-memory-of-workspace names a workspace without objects in krop: check that this is its spec.cluster", "cluster", id)
		}
	}
}
