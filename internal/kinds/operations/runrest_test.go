package operations

import (
	"fmt"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

const waitsForJobs = "writes: [{apiVersion: batch/v1, kind: Job, namespace: NS, wait: true}, {namespace: NS, " + ofConfigMaps + "}], "

func (s *setup) deleteRun(name string, options metav1.DeleteOptions) error {
	_, _, err := NewRunREST(s.controller).Delete(s.ctx, name, nil, &options)
	return err
}

func (s *setup) awaitJobs(count int) {
	s.Helper()
	s.await(fmt.Sprint(count), func() string { return fmt.Sprint(strings.Count(s.messages(), "waiting for Job")) })
}

func (s *setup) counts() string {
	return fmt.Sprintf("%d runs, %d jobs, %d with data", len(s.runs()), len(s.objects(jobs)), len(s.objects(configMaps)))
}

func TestDeletingARunCancelsItAndKeepsData(t *testing.T) {
	s := start(t)
	s.answers(returning(job, configMap("backup", "")))
	s.create(waitsForJobs)
	s.awaitJobs(1)
	name := s.runs()[0].Name
	s.must(s.deleteRun(name, metav1.DeleteOptions{DryRun: []string{metav1.DryRunAll}}))
	s.equal(apierrors.IsConflict(s.deleteRun(name, *metav1.NewPreconditionDeleteOptions("another"))), true)
	s.equal(s.runs()[0].DeletionTimestamp == nil, true)

	s.must(s.deleteRun(name, metav1.DeleteOptions{}))
	s.await("0 runs, 0 jobs, 1 with data", s.counts)
	s.awaitPass()
	s.equal([]any{s.counts(), len(s.calls()), s.operation().Status.LastRun == nil}, []any{"0 runs, 0 jobs, 1 with data", 1, true})

	s.must(s.ask("again"))
	s.awaitJobs(1)
	s.must(s.deleteRun(s.runs()[0].Name, metav1.DeleteOptions{PropagationPolicy: new(metav1.DeletePropagationOrphan)}))
	s.await("0 runs, 1 jobs, 1 with data", s.counts)
}

func TestARunThatIsDeletedBeforeItBeginsCallsNothing(t *testing.T) {
	s := prepare(t)
	s.create(onRequest)
	s.must(s.ask("now"))
	s.must(s.deleteRun(s.runs()[0].Name, metav1.DeleteOptions{}))
	s.replica()
	s.await("", s.states)
	s.equal(len(s.calls()), 0)
}

func TestAPartIsDeletedWithItsRunOrAfterIt(t *testing.T) {
	s := start(t)
	for i := range 3 {
		s.instance(fmt.Sprintf("consumer%d/db", i), "", "")
	}
	s.answers(returning(job, configMap("backup", "")))
	s.create(onRequest + waitsForJobs + "for: {blueprint: databases, maxActive: 2}")
	s.must(s.ask("now"))
	s.awaitJobs(2)
	aPart := func() (part *v1alpha1.OperationRun) {
		for _, run := range s.runs() {
			if run.Spec.Parent != "" {
				part = run
			}
		}
		return part
	}
	part := aPart()
	s.contains(fmt.Sprint(s.deleteRun(part.Name, metav1.DeleteOptions{})), "delete operationrun/"+part.Spec.Parent)
	s.must(s.deleteRun(part.Spec.Parent, metav1.DeleteOptions{}))
	s.await("0 runs, 0 jobs, 2 with data", s.counts)

	s.answers("{}")
	s.run(anyRun)
	s.must(s.deleteRun(aPart().Name, metav1.DeleteOptions{}))
	s.equal(s.states(), "Succeeded db:Succeeded db:Succeeded")
}
