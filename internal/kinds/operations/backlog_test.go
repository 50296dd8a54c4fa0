package operations

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func (s *setup) pause(instance string, is bool) {
	s.edit(instance, fmt.Sprint(is), "metadata", "annotations", v1alpha1.AnnotationPaused)
}

func (s *setup) runFor(instance string) *storedRun {
	return s.run(v1alpha1.RunRequest{Instance: &v1alpha1.RunObject{Name: instance}})
}

// messageOf is that of a condition after the next pass; empty if there is none.
func (s *setup) messageOf(condition string) string {
	s.awaitPass()
	if found := meta.FindStatusCondition(s.operation().Status.Conditions, condition); found != nil {
		return found.Message
	}
	return ""
}

func TestASkippedInstanceIsOverdueUntilItHasHadItsRunOrIsGone(t *testing.T) {
	s := prepare(t)
	stop := s.replica()
	s.instance("alpha/paused", "", "ready: true")
	s.instance("alpha/unwanted", "", "")
	s.instance("wary/unaccepted", "", "ready: true")
	s.pause("alpha/paused", true)
	s.pause("alpha/unwanted", true)
	s.create(onRequest + forAll + `when: "${object.spec.ready}", writes: [{target: consumer, ` + ofConfigMaps + "}]")
	s.run(v1alpha1.RunRequest{DryRun: true})
	s.equal(s.messageOf(v1alpha1.ConditionOverdue), "")
	s.equal(s.run(anyRun).Status.State, v1alpha1.RunSucceeded)
	stop()
	s.replica()
	s.pause("alpha/paused", false)
	s.contains(s.messageOf(v1alpha1.ConditionOverdue), "and 1 other instance")
	s.runFor("paused")
	s.contains(s.messageOf(v1alpha1.ConditionOverdue), "wary/NS/unaccepted: the consumer has not accepted")
	s.must(s.instances.Delete(s.ctx, s.instanceKey("wary/unaccepted")))
	s.awaitCondition(v1alpha1.ConditionOverdue, "")
}

func TestAFailureOutlastsASkipAndARestart(t *testing.T) {
	for name, end := range map[string]func(s *setup, failed string){
		"success":     func(s *setup, _ string) { s.runFor("broken") },
		"deleted run": func(s *setup, failed string) { s.must(s.deleteRun(failed, metav1.DeleteOptions{})) },
		"unselected":  func(s *setup, _ string) { s.set("gold", "spec", "for", "selector", "matchLabels", "tier") },
	} {
		t.Run(name, func(t *testing.T) {
			s := prepare(t)
			stop := s.replica()
			s.instance("alpha/broken", "", "")
			s.answers(fatal)
			s.create(onRequest + forAll)
			failed := s.run(anyRun)
			s.pause("alpha/broken", true)
			s.equal(s.run(anyRun).Status.State, v1alpha1.RunSucceeded)
			stop()
			s.replica()
			s.contains(s.messageOf(v1alpha1.ConditionFailing), "failed for alpha/NS/broken", ": broken")
			s.pause("alpha/broken", false)
			s.answers("{}")
			end(s, failed.Name)
			s.awaitCondition(v1alpha1.ConditionFailing, "")
		})
	}
}

func TestInstancesThatWereNotStartedAreOverdueUntilTheOperationGoes(t *testing.T) {
	s := start(t)
	s.instance("alpha/one", "", "")
	s.instance("beta/two", "", "")
	s.answers(fatal)
	s.create(onRequest + "parallelism: 1, for: {blueprint: databases, maxFailures: 0}")
	s.run(anyRun)
	s.contains(s.messageOf(v1alpha1.ConditionOverdue), notStarted)
	s.remove(metav1.DeleteOptions{})
	s.awaitGone()
	left, err := s.config.Changes.Versions(s.ctx, "backlog/")
	s.must(err)
	s.equal(len(left), 0)
}

func TestWhenHidesNoInstanceThatIsLeftAloneInTheStateError(t *testing.T) {
	s := start(t)
	s.instance("alpha/db", "", "")
	s.pause("alpha/db", true)
	stored, err := s.instances.Get(s.ctx, s.instanceKey("alpha/db"))
	s.must(err)
	next, err := withStatus(stored, &map[string]v1alpha1.Summary{"state": v1alpha1.SummaryError})
	s.must(err)
	_, err = s.instances.Record(s.ctx, stored, next)
	s.must(err)
	s.create(forAll + `when: '${object.status.state == "ACTIVE"}'`)
	s.awaitCondition(v1alpha1.ConditionOverdue, v1alpha1.ReasonInstanceSkipped)
}

func TestWhenCanTestForAMissingField(t *testing.T) {
	s := start(t)
	s.instance("alpha/db", "", "")
	s.create(onRequest + forAll + `when: "${object.spec.ready}"`)
	s.contains(s.run(anyRun).Status.Message, errWhenIsFalse.Error())
	s.set("${!has(object.spec.ready) || !object.spec.ready}", "spec", "when")
	s.equal(s.messageOf(v1alpha1.ConditionOverdue), "")
	s.equal(s.run(anyRun).Status.Message, "succeeded for 1 instance")
}
