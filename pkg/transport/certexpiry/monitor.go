// Package certexpiry follows when the certificates of krop's connections expire, for a metric and for krop check --setup.
package certexpiry

import (
	"context"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/concurrent"
)

const (
	// readPeriod is about as often as Prometheus scrapes.
	readPeriod = 30 * time.Second
	// shardMemory is how long a shard's certificate counts after its last request, so that a busy shard does not hide a quiet one.
	shardMemory = time.Hour

	// shardClient names the certificates that shards or their routers present. krop has no file of them.
	shardClient = "shard-client"
)

var (
	expiration = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "certificate", Name: "expiration_timestamp_seconds",
		Help:           "When a certificate or an authority of krop's connections expires. The label says what it is for, such as serving.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"certificate"})

	registerMetrics = sync.OnceFunc(func() { legacyregistry.MustRegister(expiration) })
)

// Monitor knows when each certificate expires. It is safe for concurrent use.
type Monitor struct {
	sources map[string]Source

	mu   sync.Mutex
	ends map[string]time.Time // by name; zero if there is no such certificate
	// shards has the time of the last request, by the end of its certificate in Unix seconds.
	shards map[int64]time.Time
}

// NewMonitor reads the sources once. Their names become values of the metric's label.
func NewMonitor(sources map[string]Source) *Monitor {
	registerMetrics()
	m := &Monitor{sources: sources, ends: map[string]time.Time{}, shards: map[int64]time.Time{}}
	m.refresh(klog.Background())
	return m
}

// Run follows renewals until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	for concurrent.Sleep(ctx, readPeriod) == nil {
		m.refresh(klog.FromContext(ctx))
	}
}

// ObserveShard notes the certificate of a request, which must be authenticated as a shard's.
func (m *Monitor) ObserveShard(r *http.Request) {
	if end := endOfClient(r); !end.IsZero() {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.shards[end.Unix()] = time.Now()
	}
}

func endOfClient(r *http.Request) time.Time {
	if r.TLS == nil {
		return time.Time{}
	}
	return endOfChain(r.TLS.PeerCertificates)
}

func (m *Monitor) refresh(logger klog.Logger) {
	for name, source := range m.sources {
		end, err := source()
		if err != nil { // krop goes on with the last good file too
			logger.V(2).Info("cannot read when a certificate expires", "reason", name+": "+err.Error())
			continue
		}
		m.set(name, end)
	}
	m.set(shardClient, m.endOfShards())
}

func (m *Monitor) endOfShards() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.shards, func(_ int64, seen time.Time) bool { return time.Since(seen) > shardMemory })
	if len(m.shards) == 0 {
		return time.Time{}
	}
	return time.Unix(slices.Min(slices.Collect(maps.Keys(m.shards))), 0)
}

func (m *Monitor) set(name string, end time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.ends[name] = end
	if end.IsZero() {
		expiration.DeleteLabelValues(name)
		return
	}
	expiration.WithLabelValues(name).Set(float64(end.Unix()))
}
