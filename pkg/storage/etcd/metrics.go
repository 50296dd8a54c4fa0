package etcd

import (
	"context"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

const (
	// sizePeriod is about as often as Prometheus scrapes.
	sizePeriod = 30 * time.Second
	// membersPeriod is as often as the members are probed.
	membersPeriod = time.Second
	// statusTimeout keeps a member that is down from delaying the question to the next one.
	statusTimeout = 3 * time.Second
)

// These are vectors without labels, so that an unknown value is absent and not 0.
var (
	sizeGauge = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "storage", Name: "size_bytes",
		Help:           "Size of etcd's database file, which counts against the quota. In a cluster, that of the largest member.",
		StabilityLevel: metrics.ALPHA,
	}, nil)

	quotaGauge = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "storage", Name: "quota_bytes",
		Help:           "Size at which the largest member of etcd rejects writes. Absent with etcd older than v3.6.",
		StabilityLevel: metrics.ALPHA,
	}, nil)

	volumeGauge = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "storage", Name: "volume_bytes",
		Help:           "Size of the volume that has the embedded etcd. Absent with an etcd cluster.",
		StabilityLevel: metrics.ALPHA,
	}, nil)

	availableGauge = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "storage", Name: "volume_available_bytes",
		Help:           "Room that is left on the volume that has the embedded etcd. Absent with an etcd cluster.",
		StabilityLevel: metrics.ALPHA,
	}, nil)

	membersGauge = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "storage", Name: "members",
		Help:           "Addresses in --etcd-servers. Absent with the embedded etcd.",
		StabilityLevel: metrics.ALPHA,
	}, nil)

	healthyGauge = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "storage", Name: "healthy_members",
		Help:           "Addresses in --etcd-servers that have answered this replica's last linearizable read. Absent with the embedded etcd.",
		StabilityLevel: metrics.ALPHA,
	}, nil)

	registerMetrics = sync.OnceFunc(func() {
		legacyregistry.MustRegister(sizeGauge, quotaGauge, volumeGauge, availableGauge, membersGauge, healthyGauge)
	})
)

// ReportSize keeps the metrics of the database's size and members up to date until ctx ends. Call it for one backend of a process.
func (b *Backend) ReportSize(ctx context.Context) {
	registerMetrics()
	var counting wait.Group
	defer counting.Wait()
	if b.members != nil {
		counting.Start(func() { wait.Until(b.countMembers, membersPeriod, ctx.Done()) })
	}
	wait.UntilWithContext(ctx, b.measure, sizePeriod)
}

func (b *Backend) countMembers() {
	all, working := b.members.Count()
	membersGauge.WithLabelValues().Set(float64(all))
	healthyGauge.WithLabelValues().Set(float64(working))
}

func (b *Backend) measure(ctx context.Context) {
	var size, quota int64
	for _, endpoint := range b.client.Endpoints() {
		if member, err := b.status(ctx, endpoint); err == nil && member.DbSize > size {
			size, quota = member.DbSize, member.DbSizeQuota
		}
	}
	setIfKnown(sizeGauge, size)
	setIfKnown(quotaGauge, quota)
	if b.embedded == nil {
		return
	}
	if now, err := b.embedded.volume(); err == nil {
		volumeGauge.WithLabelValues().Set(float64(now.size))
		availableGauge.WithLabelValues().Set(float64(now.available))
	}
}

func (b *Backend) status(ctx context.Context, endpoint string) (*clientv3.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	return b.client.Status(ctx, endpoint)
}

func setIfKnown(gauge *metrics.GaugeVec, bytes int64) {
	if bytes > 0 {
		gauge.WithLabelValues().Set(float64(bytes))
	} else {
		gauge.Reset()
	}
}
