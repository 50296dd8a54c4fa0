package operations

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/registry"
)

const (
	hourly    = `schedule: "@hourly", successfulRunsHistoryLimit: 30, `
	onVersion = forAll + `onChange: "${object.spec.version}", successfulRunsHistoryLimit: 30, `
)

// schedule creates the Operation an hour after the real time, and returns the hours from there on.
func (s *setup) schedule(spec string) (hour func(float64) time.Time) {
	zero := time.Now().Truncate(time.Hour).Add(2 * time.Hour)
	s.create("suspend: true")
	s.clock.SetTime(zero)
	s.must(s.update(func(op *unstructured.Unstructured) {
		op.Object["spec"] = s.parse("{kind: Operation, spec: {steps: [{name: one, function: f}], " + hourly + spec + "}}").Object["spec"]
	}))
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	return func(hours float64) time.Time { return zero.Add(time.Duration(hours * float64(time.Hour))) }
}

func TestEachScheduledTimeRunsOnceWithTwoReplicasAndAClockThatJumps(t *testing.T) {
	s := start(t)
	s.replica()
	hour := s.schedule("")
	for _, step := range []struct {
		hour float64
		runs int
	}{{1, 1}, {1.5, 1}, {0.5, 1}, {1, 1}, {9000, 2}, {2, 3}, {7.2, 4}} {
		s.setClock(hour(step.hour))
		s.awaitPass()
		s.await(strings.TrimSpace(strings.Repeat("Succeeded ", step.runs)), s.states)
	}
	s.equal(s.operation().Status.LastScheduleTime.UTC(), hour(7).UTC())
}

func TestMissedTimesRunOnlyWithinTheDeadline(t *testing.T) {
	s := start(t)
	hour := s.schedule("startingDeadlineSeconds: 600")
	s.setClock(hour(1.5))
	s.awaitPass()
	s.set(true, "spec", "suspend")
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonSuspended)
	s.setClock(hour(5.1))
	s.awaitPass()
	s.equal(s.states(), "")

	s.set(false, "spec", "suspend")
	s.await("Succeeded", s.states)
	s.equal(s.runs()[0].Spec.Time.UTC(), hour(5).UTC())
}

func TestConcurrencyIsThatOfACronJob(t *testing.T) {
	for policy, want := range map[string][2]string{
		"Allow":   {"Running Running", "Succeeded Succeeded"},
		"Forbid":  {"Running", "Succeeded Succeeded"},
		"Replace": {"Cancelled Running", "Cancelled Succeeded"},
	} {
		t.Run(policy, func(t *testing.T) {
			s := start(t)
			release := s.holds()
			hour := s.schedule("concurrencyPolicy: " + policy)
			s.setClock(hour(1))
			s.awaitCalls(1)
			s.setClock(hour(2))
			s.awaitPass()
			s.await(want[0], s.states)
			release()
			s.await(want[1], s.states)
		})
	}
}

func (s *setup) versions() string {
	var all []string
	for _, call := range s.calls() {
		all = append(all, fieldOf(required(call, operationplan.WatchedResource), "spec", "version"))
	}
	return strings.Join(all, " ")
}

func TestChangesDuringARunOrARestartAreNotLost(t *testing.T) {
	s := prepare(t)
	stop := s.replica()
	s.instance("alpha/db", "", "version: 1")
	release := s.holds()
	s.create(onVersion)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	s.instance("alpha/new", "", "version: 1")
	s.edit("alpha/db", true, "spec", "ready")
	s.edit("alpha/db", int64(2), "spec", "version")
	s.await("2", s.versions)
	s.edit("alpha/db", int64(3), "spec", "version")
	s.edit("alpha/db", int64(4), "spec", "version")
	s.awaitPass()
	release()
	s.await("db:Succeeded db:Succeeded", s.states)

	stop()
	s.edit("alpha/db", int64(2), "spec", "version")
	s.replica()
	s.await("db:Succeeded db:Succeeded db:Succeeded", s.states)
	s.awaitPass()
	s.equal(s.versions(), "2 4 2")

	op := s.operation()
	s.remove(metav1.DeleteOptions{})
	s.awaitGone()
	left, err := s.config.Changes.Versions(s.ctx, string(op.UID))
	s.must(err)
	s.equal(len(left), 0)
}

func TestAnInstanceThatIsCreatedAndChangedWithoutAFollowerGetsItsRun(t *testing.T) {
	s := prepare(t)
	for _, name := range []string{"alpha/older", "alpha/unselected"} {
		s.instance(name, "", "version: 1")
		s.edit(name, int64(2), "spec", "version")
	}
	s.edit("alpha/older", "gold", "metadata", "labels", "tier")
	stop := s.replica()
	s.create(`for: {blueprint: databases, selector: {matchLabels: {tier: gold}}}, onChange: "${object.spec.version}"`)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	stop()

	createAndChange := func(name string, value any, field string) {
		s.instance(name, "tier: gold", "version: 1")
		s.edit(name, value, "spec", field)
	}
	createAndChange("alpha/compacted", int64(2), "version")
	s.instance("alpha/untouched", "tier: gold", "version: 1")
	s.edit("alpha/unselected", "gold", "metadata", "labels", "tier")
	client := s.config.Storage.Client()
	now, err := client.KV.Get(s.ctx, "any")
	s.must(err)
	_, err = client.KV.Compact(s.ctx, now.Header.Revision)
	s.must(err)
	createAndChange("alpha/changed", int64(2), "version")
	createAndChange("alpha/otherfield", true, "ready")

	s.replica()
	const want = "changed:Succeeded compacted:Succeeded"
	s.await(want, s.states)
	s.awaitPass()
	s.equal(s.states(), want)
}

func TestAChangeRunsOnceWithTwoReplicasAndWithoutItsRecord(t *testing.T) {
	s := prepare(t)
	stops := []func(){s.replica(), s.replica()}
	s.instance("alpha/db", "", "version: 1")
	s.create(onVersion)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	names, err := s.config.Changes.Versions(s.ctx, "")
	s.must(err)
	delete(names, string(s.operation().UID)+"/"+startRecord)
	s.equal(len(names), 1)
	for name := range names {
		before, _, err := s.config.Changes.Get(s.ctx, name)
		s.must(err)
		s.edit("alpha/db", int64(2), "spec", "version")
		s.await("db:Succeeded", s.states)
		s.awaitPass()
		for _, stop := range stops {
			stop()
		}
		s.must(s.config.Changes.Put(s.ctx, name, before)) // as after a crash between the run and its record
		s.replica()
		s.await("true", func() string {
			now, _, _ := s.config.Changes.Get(s.ctx, name)
			return fmt.Sprint(strings.Contains(string(now), `"change":1`))
		})
	}
	s.awaitPass()
	s.equal(s.states(), "db:Succeeded")
}

func TestTheRunOfAFasterReplicaIsNoChange(t *testing.T) {
	s := start(t)
	s.instance("alpha/db", "", "version: 1")
	s.create(onVersion)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	instance, err := s.instances.Get(s.ctx, s.instanceKey("alpha/db"))
	s.must(err)
	run := newRun(s.operation(), "faster", v1alpha1.TriggerChange, s.clock.Now())
	run.Spec.Instance, run.Spec.Change, run.Spec.ValueHash = new(instanceOf(instance, nil)), 1, s.operation().Status.Trigger+":not seen yet"
	s.must(s.controller.runs.save(s.ctx, run))
	s.awaitCondition(v1alpha1.ConditionSucceeded, "Succeeded")
	s.awaitPass()
	s.equal(s.states(), "db:Succeeded")
}

func TestAChangeThatWasRecordedBeforeTheFirstPassStartsNoRun(t *testing.T) {
	s := prepare(t)
	s.create(onVersion)
	op, errs := compile(s.operation(), s.config.Limits)
	s.must(errs.ToAggregate())
	p := &pass{session: &session{executor: &executor{Controller: s.controller, shared: &shared{}, op: op}}}
	p.tracked, p.known = map[types.UID]*tracked{}, map[string]*v1alpha1.OperationRun{}
	seen := observation{object: v1alpha1.RunObject{Name: "db", UID: "db"}, value: op.trigger() + ":new", changedAt: time.Now(), mayRun: true}
	s.must(p.store(s.ctx, seen, &tracked{}, record{Change: 1, Value: seen.value}))
	s.must(p.triggerByChange(s.ctx, seen, summary{}))
	s.equal(len(s.runs()), 0)
}

func TestAChangeWaitsForWhenAndForAPausedBlueprint(t *testing.T) {
	s := start(t)
	s.instance("alpha/db", "", "")
	s.create(onVersion + `when: "${object.spec.ready}"`)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	s.edit("alpha/db", int64(2), "spec", "version")
	s.awaitPass()
	s.config.Catalog.Configure(databases, registry.Settings{Paused: true})
	s.edit("alpha/db", true, "spec", "ready")
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonCannotRun)
	s.equal(s.states(), "")

	s.config.Catalog.Configure(databases, registry.Settings{})
	s.awaitPass()
	s.await("db:Succeeded", s.states)
}

func TestAWatchedObjectStartsRunsWhenItIsCreatedOrChanged(t *testing.T) {
	s := start(t)
	s.instance("alpha/db", "", "")
	labelled := func(name, data string) string {
		return strings.Replace(configMap(name, data), "NS", "NS, labels: {watched: 'true'}", 1)
	}
	s.put(configMaps, labelled("ca", "key: old"))
	s.create(forAll + `onChange: "${object.data.key}", watch: {namespace: NS, selector: {matchLabels: {watched: "true"}}, ` + ofConfigMaps + `}`)
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	s.put(configMaps, configMap("other", "key: a"))
	s.put(configMaps, labelled("ca", "key: old, other: a"))
	s.put(configMaps, labelled("ca", "key: rotated"))
	s.await("Succeeded db:Succeeded", s.states)
	s.put(configMaps, labelled("second", "key: created"))
	s.await("Succeeded Succeeded db:Succeeded db:Succeeded", s.states)
	for i, want := range []string{"rotated", "created"} {
		s.equal([]string{required(s.calls()[i], operationplan.WatchedResource).GetName(), fieldOf(required(s.calls()[i], operationplan.ChangedResource), "data", "key")}, []string{"db", want})
	}
}

func TestAnOperationThatTriggersItselfIsSlowedDownAndSaysSo(t *testing.T) {
	s := start(t)
	s.answersBy(func(context.Context, *fnv1.RunFunctionRequest) string {
		return returning(configMap("counter", fmt.Sprintf("count: '%d'", len(s.calls()))))
	})
	s.create(writesConfigMaps + "watch: {namespace: NS, name: counter, " + ofConfigMaps + "}")
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonActive)
	s.put(configMaps, configMap("counter", ""))
	s.awaitCondition(v1alpha1.ConditionThrottled, v1alpha1.ReasonTriggersItself)
}

func TestTheDelayOfAnEchoGrowsAndEnds(t *testing.T) {
	end := time.Now()
	last := &v1alpha1.OperationRun{Status: v1alpha1.OperationRunStatus{CompletionTime: &metav1.Time{Time: end}, Writes: []v1alpha1.RunWrite{{Action: v1alpha1.WritePatch}}}}
	var heat int
	var delays []time.Duration
	for range 20 {
		var delay time.Duration
		heat, delay = heatAfter(last, heat, end)
		delays = append(delays, delay)
	}
	if got := fmt.Sprint(delays[4:8], delays[19]); got != "[0s 2s 4s 8s] 10m0s" {
		t.Error(got)
	}
	if heat, delay := heatAfter(last, heat, end.Add(time.Minute)); heat != 0 || delay != 0 {
		t.Errorf("a later change has heat %d, and waits %v", heat, delay)
	}
}

func TestRemovingATriggerStartsNothing(t *testing.T) {
	for name, spec := range map[string]string{"onChange": onVersion, "schedule": hourly, "watch": "watch: {namespace: NS, " + ofConfigMaps + "}"} {
		t.Run(name, func(t *testing.T) {
			s := prepare(t)
			s.create(spec) // no follower sees the trigger
			s.must(s.update(func(op *unstructured.Unstructured) { unstructured.RemoveNestedField(op.Object, "spec", name) }))
			s.replica()
			s.awaitPass()
			s.awaitPass()
			s.equal(s.states(), "")
			s.equal(s.run(anyRun).Status.State, v1alpha1.RunSucceeded)
		})
	}
}

func TestASuspendedOperationKeepsItsOneRun(t *testing.T) {
	s := start(t)
	s.create("suspend: true")
	s.awaitPass()
	s.set(false, "spec", "suspend")
	s.await("Succeeded", s.states)
}

func TestExistingAndDeletedObjectsStartRunsIfThatIsAskedFor(t *testing.T) {
	s := prepare(t)
	for _, name := range []string{"early", "late", "unselected", "unwanted"} {
		s.put(configMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+", namespace: NS, labels: {a: b}}}")
	}
	remove := func(name string) {
		s.must(s.client.Resource(configMaps).Namespace(s.namespace).Delete(s.ctx, name, metav1.DeleteOptions{}))
	}
	stop := s.replica()
	s.create(`watchAlso: [Existing, Deleted], when: "${object.metadata.name != 'unwanted'}", watch: {namespace: NS, selector: {matchLabels: {a: b}}, ` + ofConfigMaps + "}")
	s.awaitStates("Succeeded", 3)
	s.put(configMaps, configMap("unselected", ""))
	remove("unwanted")
	remove("early")
	s.awaitStates("Succeeded", 4)
	stop()
	remove("late")
	s.replica()
	s.awaitStates("Succeeded", 5)
	s.awaitPass()
	var deleted []string
	for _, call := range s.calls()[3:] {
		object := required(call, operationplan.WatchedResource)
		deleted = append(deleted, fmt.Sprint(object.GetName(), " ", object.GetDeletionTimestamp() != nil))
	}
	s.equal(deleted, []string{"early true", "late true"})
}
