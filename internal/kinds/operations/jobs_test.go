package operations

import (
	"fmt"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func (s *setup) completeJobs() {
	s.Helper()
	for _, each := range s.objects(jobs) {
		_, err := s.client.Resource(jobs).Namespace(s.namespace).Patch(s.ctx, each.GetName(), types.MergePatchType, []byte(`{"status": {
			"startTime": "2026-01-01T00:00:00Z", "completionTime": "2026-01-01T00:00:01Z",
			"conditions": [{"type": "SuccessCriteriaMet", "status": "True"}, {"type": "Complete", "status": "True"}]}}`), metav1.PatchOptions{}, "status")
		s.must(err)
	}
}

// editRun changes the only run, while no controller runs.
func (s *setup) editRun(change func(*v1alpha1.OperationRunStatus)) {
	s.Helper()
	run, err := s.controller.runs.get(s.ctx, provider, s.runs()[0].Name)
	s.must(err)
	change(&run.Status)
	s.must(s.controller.runs.save(s.ctx, run))
}

func TestTheDeadlineEndsARunUnlessItsJobHasCompleted(t *testing.T) {
	for want, left := range map[string]string{"Failed": "1 runs, 0 jobs, 1 with data", "Succeeded": "1 runs, 1 jobs, 1 with data"} {
		t.Run(want, func(t *testing.T) {
			s := prepare(t)
			stop := s.replica()
			s.answers(returning(job, configMap("backup", "")))
			s.create(waitsForJobs)
			s.awaitJobs(1)
			stop()
			s.editRun(func(status *v1alpha1.OperationRunStatus) {
				s.equal(status.Deadline.Sub(status.StartTime.Time).Round(time.Hour), defaultDeadline)
				status.Deadline = new(metav1.Now())
			})
			if want == "Succeeded" {
				s.completeJobs()
			}
			s.replica()
			s.await(want, s.states)
			s.equal(s.counts(), left)
			s.equal(s.runs()[0].Status.Reason == v1alpha1.ReasonRunDeadlineExceeded, want == "Failed")
		})
	}
}

func TestTheDeadlineEndsRetries(t *testing.T) {
	s := start(t)
	s.answers(fatal)
	s.create("suspend: true, backoffLimit: 100, activeDeadlineSeconds: 1")
	run := s.run(anyRun)
	s.equal(run.Status.Reason, v1alpha1.ReasonRunDeadlineExceeded)
	s.contains(run.Status.Message, "broken")
}

func TestAStoredRunWithoutADeadlineGetsAWholeOne(t *testing.T) {
	s := prepare(t)
	stop := s.replica()
	s.answers(returning(job))
	s.create(waitsForJobs)
	s.awaitJobs(1)
	stop()
	s.editRun(func(status *v1alpha1.OperationRunStatus) {
		status.Deadline, status.Reason, status.StartTime = nil, "", new(metav1.NewTime(time.Now().Add(-2*defaultDeadline)))
	})
	s.replica()
	s.await("true", func() string { return fmt.Sprint(s.runs()[0].Status.Deadline != nil) })
	s.completeJobs()
	s.await("Succeeded", s.states)
	s.equal(len(s.calls()), 1)
}

func TestAJobGetsItsShortTimeToLiveWhenItsRunHasTheResult(t *testing.T) {
	s := start(t)
	s.answers(returning(strings.Replace(job, "spec: {", "spec: {ttlSecondsAfterFinished: 0, ", 1)))
	s.create(waitsForJobs)
	s.awaitJobs(1)
	ttl := func() string { return fieldOf(&s.objects(jobs)[0], "spec", "ttlSecondsAfterFinished") }
	s.equal(ttl(), "604800")
	s.completeJobs()
	s.await("0", ttl)
	s.equal(s.states(), "Succeeded")
}
