package operations

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

func (s *setup) awaitGone() {
	s.Helper()
	s.await("null", func() string { return asJSON(s.operation()) })
	s.equal(s.states(), "")
}

func TestHistoryIsTrimmedWithoutDeletingData(t *testing.T) {
	s := start(t)
	s.instance("alpha/db", "", "")
	s.answers(returning(job, configMap("backup", "")))
	s.create(onRequest + forAll + "successfulRunsHistoryLimit: 2, writes: [{apiVersion: batch/v1, kind: Job}, {" + ofConfigMaps + "}]")
	counts := func() string { return fmt.Sprint(len(s.runs()), len(s.objects(jobs)), len(s.objects(configMaps))) }
	for range 4 {
		s.run(anyRun)
	}
	s.await("4 2 4", counts)
	s.remove(metav1.DeleteOptions{})
	s.awaitGone()
	s.equal(counts(), "0 0 4")
}

func TestARunDeletesOnlyWhatIsStillItsOwn(t *testing.T) {
	s := start(t)
	s.create(onRequest + "successfulRunsHistoryLimit: 1, writes: [{namespace: NS, holdsData: false, " + ofConfigMaps + "}]")
	s.answers(returning(configMap("adopted", ""), configMap("gone", ""), configMap("replaced", ""), configMap("shared", "a: '1'")))
	first := s.run(anyRun)
	s.put(configMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: adopted, namespace: NS, labels: {"+v1alpha1.LabelInstanceUID+": a}}}")
	s.must(s.client.Resource(configMaps).Namespace(s.namespace).Delete(s.ctx, "replaced", metav1.DeleteOptions{}))
	s.put(configMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: replaced, namespace: NS, labels: {"+v1alpha1.LabelRun+": "+first.Name+"}}}")

	s.answers(returning(configMap("shared", "a: '2'")))
	s.equal(s.run(anyRun).Status.Writes[0].Action, v1alpha1.WriteUpdate)
	s.await("Succeeded", s.states)
	s.equal(s.contents(), "adopted=<nil> replaced=<nil> shared=map[a:2]")
}

func TestTheLastOfRunsWithinASecondStays(t *testing.T) {
	s := start(t)
	s.create(onRequest + "successfulRunsHistoryLimit: 1")
	s.answers(returning())
	for range 6 {
		last := s.run(anyRun)
		s.await("Succeeded", s.states)
		_, err := s.controller.runs.get(s.ctx, provider, last.Name)
		s.must(err)
	}
}

func TestDeletionWaitsForAPlaneUnlessItIsForcedOrOrphans(t *testing.T) {
	s := start(t)
	s.answers(returning(job))
	const spec = "writes: [{apiVersion: batch/v1, kind: Job, namespace: NS}]"
	s.create(spec)
	s.await("Succeeded", s.states)
	s.remove(metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)})
	s.awaitGone()

	s.create(spec)
	s.await("Succeeded", s.states)
	s.failing(http.MethodDelete, "jobs")
	s.remove(metav1.DeleteOptions{})
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonCannotRun)
	s.set("true", "metadata", "annotations", v1alpha1.AnnotationForceDelete)
	s.awaitGone()
	s.equal(len(s.objects(jobs)), 2)
}

func TestAnAbsentProviderKeepsItsOperationsAndADeletedOneDoesNot(t *testing.T) {
	s := prepare(t)
	s.left.Store(true)
	s.create("")
	stop := s.replica()
	s.awaitCondition(v1alpha1.ConditionReady, v1alpha1.ReasonCannotRun)
	op := s.operation()
	s.equal([]any{op.Status.ProviderLostAt != nil, op.DeletionTimestamp == nil, s.states()}, []any{true, true, ""})

	stop()
	s.left.Store(false)
	stop = s.replica()
	s.await("Succeeded", s.states)

	stop()
	s.ending.Store(true)
	s.replica()
	s.awaitGone()
}

func TestTheHistoryOfManyInstancesIsBounded(t *testing.T) {
	op := &compiled{Operation: &v1alpha1.Operation{}}
	var runs []*v1alpha1.OperationRun
	for i := range budget.FinishedRuns.Default + 2 {
		run := newRun(op.Operation, fmt.Sprint(i), v1alpha1.TriggerChange, time.Time{})
		run.Spec.Instance, run.Status.State = &v1alpha1.RunObject{UID: types.UID(run.Name)}, v1alpha1.RunSucceeded
		runs = append(runs, run.OperationRun)
	}
	runs[0].Status.State = v1alpha1.RunRunning
	if old := expired(op, runs, nil); len(old) != 1 || old[0].Name != "1" {
		t.Errorf("%d runs have expired", len(old))
	}
}
