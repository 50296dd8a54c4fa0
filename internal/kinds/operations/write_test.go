package operations

import (
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

func TestAnOperationThatIsAppliedAgainOwnsItsObjects(t *testing.T) {
	s := start(t)
	for i := range 2 {
		s.answers(returning(configMap("report", fmt.Sprintf("at: '%d'", i))))
		s.create(onRequest + writesConfigMaps)
		s.equal(s.run(anyRun).Status.State, v1alpha1.RunSucceeded)
		s.remove(metav1.DeleteOptions{})
		s.awaitGone()
	}
	s.equal(s.contents(), "report=map[at:1]")
}

// After a restore, krop has forgotten a run whose objects exist.
func TestARunWhoseNameComesAgainMakesItsOwnWrites(t *testing.T) {
	s := start(t)
	s.create(onRequest + writesConfigMaps)
	for i := range 2 {
		data := fmt.Sprintf("at: '%d'", i)
		s.answers(returning(configMap("latest", data), configMap("", data)))
		s.must(s.controller.runs.save(s.ctx, newRun(s.operation(), "again", v1alpha1.TriggerRequest, s.clock.Now())))
		s.await("Succeeded", s.states)
		s.must(s.deleteRun("again", metav1.DeleteOptions{}))
		s.await("", s.states)
		s.awaitPass()
	}
	s.equal(len(s.objects(configMaps)), 3)
	s.contains(s.contents(), "latest=map[at:1]", "=map[at:0]")
}

func TestARunPatchesWhatItHasReadAndNeverDeletesIt(t *testing.T) {
	s := start(t)
	s.put(configMaps, configMap("site", "a: b"))
	s.answers(returning(configMap("site", "checked: today")))
	s.create("reads: [{id: all, namespace: NS, " + ofConfigMaps + "}], writes: [{holdsData: false, " + ofConfigMaps + "}]")
	s.await("Succeeded", s.states)
	s.remove(metav1.DeleteOptions{})
	s.awaitGone()
	s.equal(s.contents(), "site=map[a:b checked:today]")
}

func TestAnOutputThatIsTooLargeIsDropped(t *testing.T) {
	s := start(t)
	s.answers("output: {text: " + strings.Repeat("x", budget.RunOutputBytes.Default) + "}")
	s.create(onRequest)
	run := s.run(anyRun)
	s.equal(run.Status.State, v1alpha1.RunSucceeded)
	s.equal(len(run.Status.Outputs), 0)
	s.contains(asJSON(run.Status.Results), budget.RunOutputBytes.Of)
}

func TestARunSaysWhyItsNameIsTaken(t *testing.T) {
	s := start(t)
	s.instance("alpha/one", "", "")
	s.instance("beta/two", "", "")
	s.answers(returning(configMap("report", "")))
	s.create(onRequest + forAll + "writes: [{exactNames: true, " + ofConfigMaps + "}]")
	s.equal(s.runFor("one").Status.State, v1alpha1.RunSucceeded)
	s.contains(s.runFor("two").Status.Message, "another Operation or instance")
	s.put(configMaps, "{apiVersion: v1, kind: ConfigMap, metadata: {name: report, namespace: NS, finalizers: [example.org/keep]}}")
	s.must(s.client.Resource(configMaps).Namespace(s.namespace).Delete(s.ctx, "report", metav1.DeleteOptions{}))
	s.contains(s.runFor("one").Status.Message, "it is being deleted")
}
