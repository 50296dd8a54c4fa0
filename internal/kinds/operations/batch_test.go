package operations

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/kinds"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationplan"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
)

// answersFor gives one instance an answer of its own. The others get an empty one.
func (s *setup) answersFor(instance, answer string) {
	s.answersBy(func(_ context.Context, request *fnv1.RunFunctionRequest) string {
		if required(request, operationplan.WatchedResource).GetName() == instance {
			return answer
		}
		return "{}"
	})
}

func (s *setup) awaitStates(state string, count int) {
	s.Helper()
	s.await(fmt.Sprint(count), func() string { return fmt.Sprint(strings.Count(s.states(), state)) })
}

const fatal = "results: [{severity: SEVERITY_FATAL, message: broken}]"

func TestAStuckJobDelaysOnlyItsOwnInstance(t *testing.T) {
	for policy, stuck := range map[string]int{"Forbid": 1, "Allow": 2} {
		t.Run(policy, func(t *testing.T) {
			s := prepare(t)
			s.config.Limits[budget.InstanceRuns] = 2
			stop := s.replica()
			s.instance("alpha/stuck", "", "")
			s.instance("beta/healthy", "", "")
			s.answersFor("stuck", returning(job))
			hour := s.schedule(forAll + waitsForJobs + "parallelism: 1, concurrencyPolicy: " + policy)
			for night := 1; night <= 5; night++ {
				s.setClock(hour(float64(night)))
				s.awaitStates("healthy:Succeeded", night)
				if s.awaitJobs(min(night, stuck)); night == 3 {
					stop()
					s.replica()
				}
			}
			s.await(fmt.Sprint(stuck+1), func() string { return fmt.Sprint(s.operation().Status.Active) }) // only the last one waits
			s.awaitCondition(v1alpha1.ConditionOverdue, v1alpha1.ReasonRunOverdue)
			s.contains(asJSON(s.operation().Status), "alpha/NS/stuck")
			s.equal(s.run(v1alpha1.RunRequest{Instance: &v1alpha1.RunObject{Name: "healthy"}}).Status.State, v1alpha1.RunSucceeded)
			s.equal(len(s.objects(jobs)), stuck)

			s.answers("{}")
			s.completeJobs()
			s.awaitStates("stuck:Succeeded", stuck+1)
			s.awaitCondition(v1alpha1.ConditionOverdue, "")
		})
	}
}

func TestAnInstanceThatIsRetriedHoldsNoSlot(t *testing.T) {
	s := start(t)
	s.instance("alpha/broken", "", "")
	s.instance("beta/healthy", "", "")
	s.answersFor("broken", fatal)
	s.create(forAll + "parallelism: 1, backoffLimit: 100")
	s.await("Running broken:Running healthy:Succeeded", s.states)
	s.must(s.ask("again"))
	s.await("Running Running broken:Running healthy:Succeeded healthy:Succeeded", s.states)
}

func TestFailingInstancesCostNoOtherItsScheduledRun(t *testing.T) {
	for _, spec := range []string{"backoffLimit: 0", "backoffLimit: 100", "backoffLimit: 100, concurrencyPolicy: Forbid"} {
		t.Run(spec, func(t *testing.T) {
			s := start(t)
			for i := range 4 {
				s.instance(fmt.Sprintf("alpha%d/broken", i), "", "")
				s.instance(fmt.Sprintf("beta%d/healthy", i), "", "")
			}
			s.answersFor("broken", fatal)
			hour := s.schedule(forAll + "parallelism: 1, failedRunsHistoryLimit: 30, " + spec)
			for night := 1; night <= 3; night++ {
				s.setClock(hour(float64(night)))
				s.awaitStates("healthy:Succeeded", 4*night)
			}
		})
	}
}

func TestABrokenPipelineReachesFewInstancesWhileTheyAreRetried(t *testing.T) {
	s := start(t)
	for i := range 6 {
		s.instance(fmt.Sprintf("consumer%d/db", i), "", "")
	}
	s.answers(fatal)
	s.create(forAll + "parallelism: 1, backoffLimit: 1")
	s.await("Failed db:Failed db:Failed", s.states)
}

func TestAnInstanceThatHasFailedComesLastTheNextTime(t *testing.T) {
	s := start(t)
	s.instance("alpha/broken", "", "")
	for i := range 8 {
		s.instance(fmt.Sprintf("beta/db%d", i), "", "")
	}
	s.answersFor("broken", fatal)
	s.create(onRequest + "parallelism: 1, for: {blueprint: databases, maxFailures: 0}")
	s.contains(s.run(anyRun).Status.Message, "not started")
	s.equal(*s.run(anyRun).Status.Instances, v1alpha1.RunProgress{Total: 9, Succeeded: 8, Failed: 1})
}

func TestConsumersTakeTurnsInAnOrderThatChanges(t *testing.T) {
	instances := []v1alpha1.RunObject{{Cluster: "small", UID: "only"}}
	for i := range 20 {
		instances = append(instances, v1alpha1.RunObject{Cluster: "large", UID: types.UID(fmt.Sprint(i))})
	}
	last := sets.New[types.UID]()
	for range 20 {
		ordered := fairOrder(slices.Clone(instances), nil)
		if last.Insert(ordered[20].UID); !slices.Contains(ordered[:2], instances[0]) {
			t.Fatal(ordered)
		}
	}
	if last.Len() == 1 {
		t.Errorf("%v is always last", last)
	}
}

func TestAPanicFailsOnlyItsRun(t *testing.T) {
	s := start(t)
	s.instance("cursed/one", "", "")
	s.instance("alpha/two", "", "")
	s.create(onRequest + forAll + "writes: [{target: consumer, " + ofConfigMaps + "}]")
	s.contains(s.run(anyRun).Status.Message, kinds.ErrPanic.Error())
	s.equal(s.states(), "Failed one:Failed two:Succeeded")
}
