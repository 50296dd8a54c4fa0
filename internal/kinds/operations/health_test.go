package operations

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	genericapirequest "k8s.io/apiserver/pkg/endpoints/request"
	"k8s.io/component-base/metrics/testutil"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

func TestASuccessForOneInstanceHidesNoFailureForAnother(t *testing.T) {
	s := prepareAlone(t)
	stop := s.replica()
	failing := func() float64 {
		value, err := testutil.GetGaugeMetricValue(unhealthy.WithLabelValues(v1alpha1.ConditionFailing))
		s.must(err)
		return value
	}
	s.instance("alpha/broken", "", "")
	s.instance("beta/healthy", "", "")
	s.answersFor("broken", fatal)
	s.create(onRequest + forAll)
	for _, name := range []string{"broken", "healthy"} {
		s.run(v1alpha1.RunRequest{Instance: &v1alpha1.RunObject{Name: name}})
	}
	s.awaitCondition(v1alpha1.ConditionSucceeded, "Succeeded")
	s.awaitCondition(v1alpha1.ConditionFailing, v1alpha1.ReasonOperationFailed)
	s.equal(failing(), 1.0)
	stop()
	s.equal(failing(), 0.0)

	s.replica()
	s.answers("{}")
	s.run(anyRun)
	s.awaitCondition(v1alpha1.ConditionFailing, "")
	s.equal(failing(), 0.0)
}

func TestAScheduledRunThatDoesNotStartIsOverdue(t *testing.T) {
	s := start(t)
	hour := s.schedule(forAll + "startingDeadlineSeconds: 600")
	s.config.Catalog.Configure(databases, registry.Settings{Paused: true})
	s.awaitPass()
	s.setClock(hour(1.5))
	s.awaitCondition(v1alpha1.ConditionOverdue, v1alpha1.ReasonRunOverdue)
	s.config.Catalog.Configure(databases, registry.Settings{})
	s.awaitPass()
	s.awaitPass()
	s.awaitCondition(v1alpha1.ConditionOverdue, v1alpha1.ReasonMissedSchedule)
	s.setClock(hour(2))
	s.awaitCondition(v1alpha1.ConditionOverdue, "")
}

func TestAScheduleWhoseRunsAreReplacedIsFailing(t *testing.T) {
	s := start(t)
	s.holds()
	hour := s.schedule("concurrencyPolicy: Replace")
	s.setClock(hour(1))
	s.awaitCalls(1)
	s.setClock(hour(2))
	s.awaitCondition(v1alpha1.ConditionFailing, v1alpha1.ReasonOperationFailed)
}

func TestOnlyTheProviderSeesAFunctionsOwnError(t *testing.T) {
	s := start(t)
	s.answers("noModuleNamedYaml: true") // the function fails to parse this, and says so
	s.create(onRequest)
	run := s.run(anyRun)
	s.contains(run.Status.Message, "noModuleNamedYaml")
	s.equal(eventForConsumer(run.OperationRun).Message, `the provider's operation "op" has failed`)
}

func TestAnIdleOperationCausesNoRequest(t *testing.T) {
	s := prepareAlone(t)
	var toPlanes atomic.Int64
	s.proxy.Fail(func(http.ResponseWriter, *http.Request) bool { toPlanes.Add(1); return false })
	// The client of etcd adds the time of each request to its context. etcd's own metrics would include the planes' kube-apiserver.
	ctx := genericapirequest.WithLatencyTrackers(s.Context())
	trackers, _ := genericapirequest.LatencyTrackersFrom(ctx)
	requests := func() int64 { return int64(trackers.StorageTracker.GetLatency()) + toPlanes.Load() }
	s.replicaUnder(ctx)
	s.put(configMaps, configMap("watched", ""))
	s.instance("alpha/paused", "", "")
	s.pause("alpha/paused", true)
	s.create(forAll + writesConfigMaps + "watchAlso: [Existing], watch: {namespace: NS, " + ofConfigMaps + "}")
	s.awaitCondition(v1alpha1.ConditionSucceeded, "Succeeded")
	s.awaitCondition(v1alpha1.ConditionOverdue, v1alpha1.ReasonInstanceSkipped)
	// Each period has a pass, for which a day has gone by. The first may have the rest of the start.
	s.await("0", func() string {
		before := requests()
		s.clock.SetTime(s.clock.Now().Add(24 * time.Hour))
		time.Sleep(maxPause + time.Second)
		return fmt.Sprint(requests() - before)
	})
	idle := trackers.StorageTracker.GetLatency()
	s.awaitPass()
	s.equal(trackers.StorageTracker.GetLatency() > idle, true) // the requests of a pass are seen
}

func TestAnOperationThatCannotRunIsCounted(t *testing.T) {
	s := prepareAlone(t)
	s.replica()
	s.create(onRequest + forAll)
	for _, want := range []string{"1", "0"} {
		s.config.Catalog.Configure(databases, registry.Settings{Paused: want == "1"})
		s.awaitPass()
		value, err := testutil.GetGaugeMetricValue(unhealthy.WithLabelValues(notReady))
		s.must(err)
		s.equal(fmt.Sprint(value), want)
	}
}

func TestAMissedScheduleEndsWithARunThatWasNeverSeenActive(t *testing.T) {
	schedule, err := operationspec.ParseSchedule("@hourly", time.UTC)
	if err != nil {
		t.Fatal(err)
	}
	stored := &v1alpha1.Operation{}
	stored.Status.Conditions = []metav1.Condition{{Type: v1alpha1.ConditionOverdue, Reason: v1alpha1.ReasonMissedSchedule}}
	op := &compiled{Operation: stored, Compiled: operationspec.Compiled{Schedule: &schedule}}
	p := &pass{session: &session{executor: &executor{op: op}}, current: stored, now: time.Now()}
	if p.overdue() == (trouble{}) {
		t.Error("it has ended without a run")
	}
	p.status.LastScheduleTime = new(metav1.NewTime(p.now))
	if got := p.overdue(); got != (trouble{}) {
		t.Errorf("got %v after a run", got)
	}
}
