package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/plane/childcache"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// chartMemory is the chart's limit for a replica. The measure allows as much for each instancesPerChartMemory.
	chartMemory, instancesPerChartMemory = 2 << 30, 25_000
	// cachedPerInstance is a little more than the bytes that the two children of an instance take in krop's cache.
	cachedPerInstance = 2600
	// etcdQuota is etcd's default. The test bed's is higher.
	etcdQuota = 2 << 30
)

// largeSize is that of scale-platform.
type largeSize struct {
	instances, workspaces int
	// fillTime ends the orders early. All else is then measured at the size that they have reached.
	fillTime time.Duration
}

// memoryLimit is that of each replica's container.
func (s largeSize) memoryLimit() int64 {
	return chartMemory * int64((s.instances+instancesPerChartMemory-1)/instancesPerChartMemory)
}

// largeOptions also returns a line for each default that they change.
func largeOptions(much size) (options testbed.Options, changed []string) {
	limit := much.large.memoryLimit()
	options = testbed.Options{
		Topology: testbed.Sharded, Replicated: true, PlainWorkspaces: true,
		// The caller's GOGC only speeds up the other servers.
		KropEnv: []string{fmt.Sprint("GOMEMLIMIT=", limit*collectorPercent/100), "GOGC="},
	}
	if limit > chartMemory {
		changed = append(changed, fmt.Sprintf("Raised for this size: the memory limit of each replica, from the chart's %d MiB to %d.", chartMemory/mebi, limit/mebi))
	}
	if cache := much.large.instances * cachedPerInstance; cache > childcache.DefaultBytes {
		options.KropFlags = append(options.KropFlags, fmt.Sprint("--child-cache-bytes=", cache))
		changed = append(changed, fmt.Sprintf("Raised for this size: --child-cache-bytes, from %d MiB to %d.", childcache.DefaultBytes/mebi, cache/mebi))
	}
	if much.period != gc.DefaultResync {
		options.KropFlags = append(options.KropFlags, fmt.Sprint("--resync=", much.period))
		changed = append(changed, fmt.Sprintf("Changed by --period: --resync, from %s to %s.", gc.DefaultResync, much.period))
	}
	return options, changed
}

// largePlatform is the platform with many instances, two shards and two replicas.
type largePlatform struct {
	*platformBench
	much    size
	results []result
	// shard and providerCluster are for the orders that do not pass kcp.
	shard           *rest.Config
	providerCluster string
	// instances is how many exist, and filling how long their orders took.
	instances int
	filling   time.Duration
	// peak is the most anonymous memory that a replica has had.
	peak    int64
	drifter *drifter
	// busiest is the replica that has answered the most orders through kcp.
	busiest *testbed.Server
	// started and ready are the beginning of the replicas' last start, and its end.
	started, ready time.Time
}

// scalePlatform prints each result at once, since it takes long.
func scalePlatform(ctx context.Context, much size) ([]result, error) {
	options, changed := largeOptions(much)
	if len(changed) == 0 {
		changed = []string{"krop has its default limits, and the memory limit of the chart."}
	}
	for _, line := range changed {
		fmt.Println(line)
	}
	return onBed(ctx, much, options, func(b *bench) ([]result, error) {
		p, err := newPlatformBench(b, much.large.usedWorkspaces())
		if err != nil {
			return nil, err
		}
		l := &largePlatform{platformBench: p, much: much}
		err = l.run(ctx)
		if l.peak > 0 {
			l.addBytes("peak", 1, float64(l.peak), float64(much.large.memoryLimit()))
		}
		return l.results, err
	})
}

// run wastes no start: the one that it measures also ends the loss, and sets the time of the relist. The rollout is last, since its
// progress says much even if it is interrupted.
func (l *largePlatform) run(ctx context.Context) error {
	var failures error
	for _, p := range []struct {
		name string
		run  func(context.Context) error
		// isNeeded says that the later phases cannot do without it.
		isNeeded bool
	}{
		{"workspaces", l.addWorkspaces, true},
		{"fill", l.fill, true},
		{"memory", l.weigh, false},
		{"order", l.order, false},
		{"loss", l.loseReplica, false},
		{"stop", l.stopReplicas, false},
		{"start", l.start, true},
		{"idle", l.idle, false},
		{"relist", l.relist, false},
		{"rollout", l.rollOut, false},
	} {
		err := l.phase(ctx, p.name, p.run)
		failures = errors.Join(failures, err)
		if ctx.Err() != nil {
			break
		}
		if err != nil && p.isNeeded {
			break
		}
	}
	return failures
}

func (l *largePlatform) phase(ctx context.Context, name string, run func(context.Context) error) error {
	defer l.enter("large " + name)()
	fmt.Printf("\n%s %s\n", time.Now().Format(time.TimeOnly), name)
	before, stop := l.costs(), l.watchPeak(ctx)
	err := run(ctx)
	peak := stop()
	l.peak = max(l.peak, peak)
	fmt.Printf("%s took %s, and a replica had at most %d MiB.\n", name, l.costs().since(before), peak/mebi)
	if err != nil {
		err = fmt.Errorf("%s: %w", name, err)
		fmt.Println(err)
	}
	return err
}

// add takes a result whose name is only the last part.
func (l *largePlatform) add(r result) {
	r.Name = "scale-platform-" + r.Name
	l.results = append(l.results, r)
	fmt.Println(r)
}

func (l *largePlatform) addBytes(name string, aim, bytes, limit float64) {
	l.add(newResult(name, aim, fmt.Sprintf("%.0f MiB", bytes/mebi), atMost(fmt.Sprintf("%.0f MiB", limit/mebi)), bytes/limit))
}

// addWithin is for a time that has a target.
func (l *largePlatform) addWithin(name string, took, limit time.Duration) {
	l.add(newResult(name, 1, coarse(took).String(), atMost(limit.String()), float64(took)/float64(limit)))
}

// addBesideFill is for a time that grows with the size.
func (l *largePlatform) addBesideFill(name string, took time.Duration) {
	l.add(newResult(name, noAim, coarse(took).String(), fmt.Sprint(coarse(l.filling), " to order all"), float64(took)/float64(l.filling)))
}

// weigh measures each replica's memory, and etcd's size.
func (l *largePlatform) weigh(ctx context.Context) error {
	limit := float64(l.much.large.memoryLimit())
	for i, replica := range l.bed.Replicas() {
		used, err := l.footprintOf(ctx, replica)
		if err != nil {
			return err
		}
		l.addBytes(fmt.Sprint("memory-", i+1), noAim, used.anonymous, limit)
		l.addBytes(fmt.Sprint("memory-live-", i+1), noAim, used.live, limit)
	}
	families, err := l.metrics(ctx, urlOf(l.bed.Krop))
	if err != nil {
		return err
	}
	l.addBytes("child-cache", noAim, float64(sum(families["krop_child_cache_bytes"])), childcache.DefaultBytes)
	if families, err = l.metrics(ctx, strings.TrimSuffix(l.bed.EtcdMembers[0].MetricsURL, "/metrics")); err != nil {
		return err
	}
	l.addBytes("etcd", noAim, float64(sum(families["etcd_mvcc_db_total_size_in_bytes"])), etcdQuota)
	l.addBytes("etcd-in-use", noAim, float64(sum(families["etcd_mvcc_db_total_size_in_use_in_bytes"])), etcdQuota)
	return nil
}

// order compares one more order in each workspace with the time by hand.
func (l *largePlatform) order(ctx context.Context) error {
	answered, err := l.answeredBy(ctx)
	if err != nil {
		return err
	}
	if err := l.takeOrders(ctx, 0); err != nil {
		return err
	}
	l.instances += len(l.tenants)
	if err := l.takeHandOrders(ctx, 0); err != nil {
		return err
	}
	report(fmt.Sprintf("One order in each of %d workspaces; CPU kcp is that of the root shard", len(l.tenants)), &l.orders, &l.handOrders)
	l.add(l.orders.against(&l.handOrders, "order", noAim, p50))
	now, err := l.answeredBy(ctx)
	l.busiest = slices.MaxFunc(l.bed.Replicas(), func(a, b *testbed.Server) int { return cmp.Compare(now[a]-answered[a], now[b]-answered[b]) })
	return err
}

// answeredBy counts each replica's writes of instances.
func (l *largePlatform) answeredBy(ctx context.Context) (_ map[*testbed.Server]int, err error) {
	counts := map[*testbed.Server]int{}
	for _, replica := range l.bed.Replicas() {
		if counts[replica], err = l.total(ctx, []*testbed.Server{replica}, "krop_compose_requests_total"); err != nil {
			return nil, err
		}
	}
	return counts, nil
}
