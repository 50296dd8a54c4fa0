package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

const (
	// restTurns are enough to tell a difference to an earlier run from chance.
	restTurns = 4
	// idleCPU is what krop may use of the processor in a minute in which nothing happens: half a percent of a core.
	idleCPU = 300 * time.Millisecond
	// idleWrites is how many writes to its etcd krop may make in a minute in which nothing happens. It is meant to make none,
	// but compacts history every five minutes.
	idleWrites = 1
	// settleTime lets servers end what they have begun. krop counts new instances after half a minute.
	settleTime = 45 * time.Second
)

// idling measures what krop and kcp do while nothing happens, with instances and without. The resync reads other children in each
// turn, so the ratios are of all turns as one.
func (b *bench) idling(ctx context.Context, much size) ([]result, error) {
	without, _, err := b.rest(ctx, much.rest)
	if err != nil {
		return nil, err
	}
	if err := b.pieces.ensure(ctx, much.resting); err != nil {
		return nil, err
	}
	with, writes, err := b.rest(ctx, much.period)
	if err != nil {
		return nil, err
	}
	perMinute := writes / much.period.Minutes()
	ofKrop := func(t turn) time.Duration { return inMinute(t, t.krop) }
	return []result{
		with.within(idleCPU, "idle", ofKrop).withRatio(ofKrop(with.whole()), idleCPU),
		with.wholeAgainst(without, "idle-kcp", 1.2, func(t turn) time.Duration { return inMinute(t, t.kcp) }),
		newResult("idle-writes", 1, fmt.Sprintf("%.1f", perMinute), atMost(strconv.Itoa(idleWrites)), perMinute/idleWrites),
	}, nil
}

func inMinute(t turn, total time.Duration) time.Duration {
	return time.Duration(float64(total) * float64(time.Minute) / float64(t.elapsed))
}

// rest measures a time in which nothing happens, and counts the writes to krop's etcd.
func (b *bench) rest(ctx context.Context, time time.Duration) (*sample, float64, error) {
	if err := pause(ctx, settleTime); err != nil {
		return nil, 0, err
	}
	before, err := b.revision(ctx, bares)
	if err != nil {
		return nil, 0, err
	}
	samples, err := b.byTurns(plan{to: restTurns, turns: restTurns, clients: 1},
		operation{what: "rest", do: func(int) error { return pause(ctx, time/restTurns) }})
	if err != nil {
		return nil, 0, err
	}
	after, err := b.revision(ctx, bares)
	return samples[0], after - before, err
}

// revision is that of the etcd which has a resource. Each write makes a new one.
func (b *bench) revision(ctx context.Context, resource schema.GroupVersionResource) (float64, error) {
	list, err := b.consumer.Resource(resource).Namespace(namespace).List(ctx, metav1.ListOptions{Limit: 1})
	if err != nil {
		return 0, err
	}
	return strconv.ParseFloat(list.GetResourceVersion(), 64)
}
