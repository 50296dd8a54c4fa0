package seats

import (
	"sync"

	"k8s.io/component-base/metrics"
	"k8s.io/component-base/metrics/legacyregistry"
)

// Values of the label use.
const useRequest, useWatch, useCall = "request", "watch", "call"

var (
	seatsUsed = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "shard", Name: "seats",
		Help:           "Seats that this replica holds on a shard, by use: request, watch or call. The only shard has no name.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"shard", "use"})

	seatLimit = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "shard", Name: "seat_limit",
		Help:           "This replica's part of the seats on a shard.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"shard"})

	rejections = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "shard", Name: "rejections_total",
		Help:           "Requests, watches and calls that got no seat on a shard.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"shard", "use"})

	pacedCalls = metrics.NewCounterVec(&metrics.CounterOpts{
		Namespace: "krop", Subsystem: "shard", Name: "paced_calls_total",
		Help:           "Calls of rollouts and the resync that waited because these had used up their share of the seats.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"shard"})

	registerMetrics = sync.OnceFunc(func() { legacyregistry.MustRegister(seatsUsed, seatLimit, rejections, pacedCalls) })
)
