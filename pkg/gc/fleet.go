package gc

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/component-base/metrics"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

const (
	// fleetPeriod is how often the metrics of blueprints are renewed.
	fleetPeriod = 10 * time.Second
	// maxMeasuredBlueprints bounds their series, at six each.
	maxMeasuredBlueprints = 500
)

var (
	fleetInstances = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "blueprint", Name: "instances",
		Help:           "Instances of a blueprint by state. Each replica counts those that it reconciles, so aggregate with sum.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"provider", "blueprint", "state"})
	fleetWait = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "blueprint", Name: "longest_wait_seconds",
		Help:           "Longest time for which an instance of a blueprint has not been ready. Paused and orphaned ones do not count. Aggregate with max.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"provider", "blueprint"})
	fleetStopped = metrics.NewGaugeVec(&metrics.GaugeOpts{
		Namespace: "krop", Subsystem: "blueprint", Name: "rollout_stopped",
		Help:           "1 if the rollout of a blueprint has stopped, otherwise 0. Aggregate with max.",
		StabilityLevel: metrics.ALPHA,
	}, []string{"provider", "blueprint"})

	fleetStates = []v1alpha1.Summary{v1alpha1.SummaryActive, v1alpha1.SummaryInProgress, v1alpha1.SummaryError, v1alpha1.SummaryDeleting}
)

// fleetName has the labels of a blueprint. The zero value stands for all beyond the bound.
type fleetName struct {
	provider  logicalcluster.Name
	blueprint string
}

// fleet is what the metrics say of a blueprint.
type fleet struct {
	fleetName
	instances   map[v1alpha1.Summary]int
	longestWait time.Duration
	isStopped   bool
}

// waitsSince is in Unix seconds. It is 0 if an instance is ready, or if nobody expects it to become so.
func waitsSince(instance *unstructured.Unstructured) int64 {
	found := rollout.NotReadyOf(instance)
	if found == nil || found.Since.IsZero() || v1alpha1.PausedBy(instance) != "" || engine.IsOrphaned(instance) {
		return 0
	}
	return found.Since.Unix()
}

func (k *servedKind) fleet(now time.Time) fleet {
	program, _ := k.current()
	state := k.rolloutState()
	f := fleet{
		fleetName: fleetName{k.export.Cluster, program.Blueprint}, instances: map[v1alpha1.Summary]int{},
		isStopped: state != nil && state.State == v1alpha1.RolloutStopped,
	}
	for _, consumer := range k.index.consumersWithInstances() {
		if k.owns(consumer) {
			k.index.addToFleet(&f, consumer, now)
		}
	}
	return f
}

func (x *index) addToFleet(f *fleet, consumer logicalcluster.Name, now time.Time) {
	x.mutex.RLock()
	defer x.mutex.RUnlock()
	for uid := range x.consumers[consumer] {
		seen := x.instances[uid].progress
		f.instances[seen.state]++
		if seen.waitsSince != 0 {
			f.longestWait = max(f.longestWait, now.Sub(time.Unix(seen.waitsSince, 0)))
		}
	}
}

// bounded joins the fleets beyond a limit into one without a name. Providers take turns, so that one with many blueprints displaces no
// other. All replicas choose alike.
func bounded(all []fleet, limit int) []fleet {
	if len(all) <= limit {
		return all
	}
	slices.SortFunc(all, func(a, b fleet) int {
		return cmp.Or(cmp.Compare(a.blueprint, b.blueprint), cmp.Compare(a.provider, b.provider))
	})
	turn, taken := map[fleetName]int{}, map[logicalcluster.Name]int{}
	for _, f := range all {
		turn[f.fleetName] = taken[f.provider]
		taken[f.provider]++
	}
	slices.SortStableFunc(all, func(a, b fleet) int { return cmp.Compare(turn[a.fleetName], turn[b.fleetName]) })
	rest := fleet{instances: map[v1alpha1.Summary]int{}}
	for _, f := range all[limit:] {
		rest.longestWait, rest.isStopped = max(rest.longestWait, f.longestWait), rest.isStopped || f.isStopped
		for state, count := range f.instances {
			rest.instances[state] += count
		}
	}
	return append(all[:limit], rest)
}

// measureFleets keeps the metrics of blueprints current until ctx ends.
func (l *InstanceController) measureFleets(ctx context.Context) {
	var shown shownFleets
	defer func() { shown.replace(nil) }()
	wait.UntilWithContext(ctx, func(context.Context) {
		var all []fleet
		for _, kind := range l.allKinds() {
			all = append(all, kind.fleet(time.Now()))
		}
		shown.replace(bounded(all, maxMeasuredBlueprints))
	}, fleetPeriod)
}

// shownFleets are those that have series.
type shownFleets map[fleetName]bool

// replace never removes a series that stays: a scrape in between would restart its alert.
func (s *shownFleets) replace(all []fleet) {
	next := shownFleets{}
	for _, f := range all {
		next[f.fleetName] = true
		f.show()
	}
	for name := range *s {
		if !next[name] {
			name.hide()
		}
	}
	*s = next
}

func (f fleet) show() {
	for _, state := range fleetStates {
		fleetInstances.WithLabelValues(f.provider.String(), f.blueprint, string(state)).Set(float64(f.instances[state]))
	}
	stopped := 0.0
	if f.isStopped {
		stopped = 1
	}
	fleetWait.WithLabelValues(f.provider.String(), f.blueprint).Set(f.longestWait.Truncate(time.Second).Seconds())
	fleetStopped.WithLabelValues(f.provider.String(), f.blueprint).Set(stopped)
}

func (n fleetName) hide() {
	labels := map[string]string{"provider": n.provider.String(), "blueprint": n.blueprint}
	fleetWait.Delete(labels)
	fleetStopped.Delete(labels)
	for _, state := range fleetStates {
		labels["state"] = string(state)
		fleetInstances.Delete(labels)
	}
}
