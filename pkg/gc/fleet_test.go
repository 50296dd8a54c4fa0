package gc

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/component-base/metrics/legacyregistry"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/storage/leases"
)

func TestAFleetHasTheStatesAndTheLongestWaitOfItsInstances(t *testing.T) {
	now, x := time.Unix(1e9, 0), newIndex(v1alpha1.ExportKey{})
	defer x.close()
	add := func(name string, state v1alpha1.Summary, ready string, age time.Duration, annotations map[string]string) {
		condition := map[string]any{"type": "Ready", "status": ready, "lastTransitionTime": now.Add(-age).UTC().Format(time.RFC3339)}
		instance := &unstructured.Unstructured{Object: map[string]any{"status": map[string]any{"state": string(state), "conditions": []any{condition}}}}
		instance.SetUID(types.UID(name))
		instance.SetAnnotations(annotations)
		x.put(instance)
	}
	add("ready", v1alpha1.SummaryActive, "True", 9*time.Hour, nil)
	add("slow", v1alpha1.SummaryInProgress, "False", time.Minute, nil)
	add("broken", v1alpha1.SummaryError, "False", time.Hour, nil)
	add("paused", v1alpha1.SummaryError, "False", 5*time.Hour, map[string]string{v1alpha1.AnnotationPaused: "true"})
	f := fleet{instances: map[v1alpha1.Summary]int{}}
	x.addToFleet(&f, "", now)
	if got := fmt.Sprint(f.instances, f.longestWait); got != "map[ACTIVE:1 ERROR:2 IN_PROGRESS:1] 1h0m0s" {
		t.Errorf("got %s", got)
	}
}

func TestAProviderWithManyBlueprintsDisplacesNoOtherFromTheMetrics(t *testing.T) {
	of := func(provider logicalcluster.Name, blueprint string, wait time.Duration) fleet {
		return fleet{fleetName{provider, blueprint}, map[v1alpha1.Summary]int{v1alpha1.SummaryError: 1}, wait, wait > 0}
	}
	got := fmt.Sprint(bounded([]fleet{of("a", "c", 7), of("z", "z", 0), of("a", "a", 0), of("a", "b", 0)}, 2))
	if want := "[{{a a} map[ERROR:1] 0 false} {{z z} map[ERROR:1] 0 false} {{ } map[ERROR:2] 7 true}]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestAWithdrawnBlueprintLeavesNoSeries(t *testing.T) {
	registerMetrics()
	series := func() (count int) {
		families, err := legacyregistry.DefaultGatherer.Gather()
		if err != nil {
			t.Fatal(err)
		}
		for _, family := range families {
			for _, metric := range family.GetMetric() {
				if strings.Contains(metric.String(), "withdrawn-fleet") {
					count++
				}
			}
		}
		return count
	}
	var shown shownFleets
	shown.replace([]fleet{{fleetName: fleetName{"provider", "withdrawn-fleet"}}})
	before := series()
	shown.replace(nil)
	if before != 6 || series() != 0 {
		t.Errorf("it has %d series, and then %d", before, series())
	}
}

func TestEachReplicaCountsOnlyItsOwnInstances(t *testing.T) {
	s := newStepped(t)
	s.config.Leases = leases.New(nil, "", "")
	own(s.config.Leases, "mine")
	kind := s.kind(testExport)
	kind.index.put(instance("mine", "a", "1"))
	kind.index.put(instance("theirs", "b", "2"))
	if got := kind.fleet(time.Now()).instances; len(got) != 1 || got[""] != 1 {
		t.Errorf("got %v, want one instance", got)
	}
}
