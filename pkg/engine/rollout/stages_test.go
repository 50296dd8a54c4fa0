package rollout_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

const (
	soakThenApproval = `stages: [{name: staging, workspaces: ["root:*:staging"], soak: 2h}, {name: production, needsApproval: true}]`
	onlyASoak        = `stages: [{name: staging, workspaces: ["root:*:staging"], soak: 2h}]`
)

// teams have instances in staging and production. Their revisions change no workload.
type teams struct {
	*testing.T
	in    rollout.Situation
	state *v1alpha1.RolloutStatus
}

func settingsFrom(t *testing.T, text string) (settings *v1alpha1.Rollout) {
	t.Helper()
	if err := yaml.UnmarshalStrict([]byte(text), &settings); err != nil {
		t.Fatal(err)
	}
	return settings
}

func placeAt(path, namespace string) rollout.Place {
	return rollout.Place{Root: rollout.Root{Cluster: logicalcluster.Name(strings.ReplaceAll(path, ":", "")), Namespace: namespace}, Path: logicalcluster.NewPath(path)}
}

// newTeams has two instances in staging, and then two in production.
func newTeams(t *testing.T, settings string) *teams {
	t.Helper()
	s := &teams{T: t, in: rollout.Situation{Settings: settingsFrom(t, settings), Newest: 1, Now: time.Unix(1e9, 0)}}
	for _, path := range []string{"root:a:staging", "root:b:staging", "root:a:production", "root:b:production"} {
		place := placeAt(path, "default")
		s.in.Instances = append(s.in.Instances, rollout.Instance{
			UID: types.UID(path), Name: path, Consumer: place.Cluster, Place: place, Health: rollout.Ready, Composition: v1alpha1.Composition{GraphRevision: 1},
		})
	}
	s.settle()
	return s
}

// settle stores each state as JSON, so that nothing outlasts a restart but what is in there.
func (s *teams) settle() {
	s.Helper()
	for range 10 {
		stored, err := json.Marshal(rollout.Next(s.state, s.in))
		s.state = nil
		if err != nil || json.Unmarshal(stored, &s.state) != nil {
			s.Fatal(err)
		}
		for i := range s.in.Instances {
			s.pass(&s.in.Instances[i])
		}
	}
}

func (s *teams) pass(i *rollout.Instance) {
	if i.Paused {
		return
	}
	state, has, isReady := rollout.In(s.state, i.Place), &i.Composition, i.Health == rollout.Ready
	has.Previous = rollout.AdvanceStability(state, *has, s.in.Now)
	ready := metav1.Condition{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse}
	if isReady {
		ready.Status = metav1.ConditionTrue
	}
	if goal := rollout.Goal(rollout.StatusFor(state, *has, []metav1.Condition{ready}), i.Consumer, i.UID, i.Choice, has.GraphRevision); goal != has.GraphRevision {
		has.Previous = rollout.Previous(state, *has, isReady)
		has.GraphRevision, has.Previous.Until = goal, &metav1.Time{Time: s.in.Now}
	}
	has.Previous = rollout.ObserveStability(*has, rollout.StabilityObservation{Ready: isReady, Time: s.in.Now})
}

func (s *teams) publish() {
	s.in.Newest++
	s.settle()
}

func (s *teams) wait(d time.Duration) {
	s.in.Now = s.in.Now.Add(d)
	s.settle()
}

// set changes an instance's health. Its pass comes before the rollout learns of that.
func (s *teams) set(i int, health rollout.Health) {
	s.in.Instances[i].Health = health
	s.pass(&s.in.Instances[i])
	s.settle()
}

func (s *teams) approve(stage string) {
	s.in.Settings.Approval = &v1alpha1.RolloutApproval{Revision: s.in.Newest, Stages: []string{stage}}
	s.settle()
}

// expect takes the state, those of the stages, the instances' revisions, and those of new instances in staging and production.
func (s *teams) expect(want string) {
	s.Helper()
	var stages []v1alpha1.StageState
	for _, stage := range s.state.Stages {
		stages = append(stages, stage.State)
	}
	got := fmt.Sprint(s.state.State, " ", stages, " ")
	for _, i := range s.in.Instances {
		got += fmt.Sprint(i.Composition.GraphRevision)
	}
	got += " new "
	for _, path := range []string{"root:c:staging", "root:c:production"} {
		got += fmt.Sprint(rollout.GoalOfNew(rollout.In(s.state, placeAt(path, "default")), rollout.Choice{}, s.in.Newest))
	}
	if got != want {
		s.Fatalf("got %s, want %s: %s", got, want, s.state.Message)
	}
}

func TestProductionWaitsForTheSoakAndThenForAnApprovalOfThisRevision(t *testing.T) {
	s := newTeams(t, soakThenApproval)
	s.expect("Complete [Complete Complete] 1111 new 11")
	s.publish()
	s.wait(2*time.Hour - time.Second)
	s.expect("Waiting [Soaking Pending] 2211 new 21")
	if at, ok := rollout.Deadline(s.state, s.in.Settings, s.in.Since, s.in.Now); !ok || at.Sub(s.in.Now) != time.Second {
		t.Errorf("the next look is at %v", at)
	}
	s.wait(time.Second)
	s.expect("Waiting [Complete NeedsApproval] 2211 new 21")
	s.approve("production")
	s.expect("Complete [Complete Complete] 2222 new 22")

	s.publish()
	s.wait(3 * time.Hour)
	s.publish()
	s.expect("Waiting [Soaking Pending] 4422 new 42")
	s.approve("production")
	s.expect("Complete [Complete Complete] 4444 new 44")
	if got := fmt.Sprint(rollout.CompletedRevisions(s.state)); got != "[1 2 4]" {
		t.Errorf("the completed revisions are %s", got)
	}
}

func TestARevisionThatBreaksStagingReachesNoProduction(t *testing.T) {
	s := newTeams(t, onlyASoak)
	s.publish()
	s.wait(time.Hour)
	s.set(0, rollout.NotReady)
	s.wait(9 * time.Minute)
	s.expect("Waiting [Soaking Pending] 2211 new 21")
	s.wait(time.Minute)
	s.expect("Stopped [Soaking Pending] 2211 new 11")
	s.wait(2 * time.Hour)
	s.approve("rest")
	s.expect("Stopped [Soaking Pending] 2211 new 11")

	s.in.IsProven = true // a rollback
	s.publish()
	s.set(0, rollout.Ready)
	s.wait(2 * time.Minute)
	s.expect("Complete [Complete Complete] 3333 new 33")
}

func TestOnlyRelapsesCloseTogetherFailASoak(t *testing.T) {
	s := newTeams(t, onlyASoak)
	s.publish()
	for _, pause := range []time.Duration{time.Minute, 11 * time.Minute, 11 * time.Minute} {
		s.wait(pause)
		s.set(0, rollout.NotReady)
		s.set(0, rollout.Ready)
	}
	s.expect("Waiting [Soaking Pending] 2211 new 21")
	s.wait(9 * time.Minute)
	s.set(0, rollout.NotReady)
	s.expect("Stopped [Soaking Pending] 2211 new 11")
}

func TestASoakOutlastsARestartUntilKropHasSeenItsInstances(t *testing.T) {
	s := newTeams(t, onlyASoak)
	s.publish()
	s.in.Since = s.in.Now.Add(3 * time.Hour)
	s.wait(3 * time.Hour)
	s.expect("Waiting [Soaking Pending] 2211 new 21")
	for i := range s.in.Instances {
		s.in.Instances[i].IsUnplaced = true
	}
	s.wait(time.Minute)
	s.expect("Waiting [Soaking Pending] 2211 new 21")
	for i := range s.in.Instances {
		s.in.Instances[i].IsUnplaced = false
	}
	s.settle()
	s.expect("Complete [Complete Complete] 2222 new 22")
}

func TestAStageThatHasNotTriedTheRevisionAsksForApproval(t *testing.T) {
	s := newTeams(t, onlyASoak)
	s.in.Instances[0].Paused, s.in.Instances[1].Paused = true, true
	s.publish()
	s.wait(3 * time.Hour)
	s.expect("Waiting [Untried NeedsApproval] 1111 new 21")
	s.in.Instances[0].Paused = false
	s.settle()
	s.expect("Waiting [Soaking Pending] 2111 new 21")

	s = newTeams(t, onlyASoak)
	s.in.Instances = s.in.Instances[2:]
	s.publish()
	s.expect("Waiting [Untried NeedsApproval] 11 new 21")
	s.approve("rest")
	s.expect("Complete [Complete Complete] 22 new 22")
}

func TestASoakNeedsAnInstanceUntilItsEnd(t *testing.T) {
	s := newTeams(t, onlyASoak)
	s.publish()
	s.set(0, rollout.NotReady)
	s.in.Instances = s.in.Instances[1:]
	s.wait(time.Hour)
	s.expect("Waiting [Soaking Pending] 211 new 21")
	s.in.Instances = s.in.Instances[1:]
	s.wait(2 * time.Hour)
	s.expect("Waiting [Untried NeedsApproval] 11 new 21")
	s.approve("rest")
	s.expect("Complete [Complete Complete] 22 new 22")
}

func TestAnInstanceStillCountsAfterItsConsumersEdit(t *testing.T) {
	s := newTeams(t, onlyASoak)
	s.in.Instances, s.in.Newest = s.in.Instances[1:], 2
	s.state = rollout.Next(s.state, s.in)
	staging := &s.in.Instances[0]
	s.pass(staging)
	staging.Composition.Previous = rollout.Passed(staging.Composition.Previous)
	s.settle()
	s.expect("Waiting [Soaking Pending] 211 new 21")
}

func TestOnlyWhatAnUnfinishedRolloutHasBrokenPassesAStage(t *testing.T) {
	s := newTeams(t, soakThenApproval)
	s.in.Settings.Steps = settingsFrom(t, `steps: ["100%"]`).Steps
	s.publish()
	s.approve("production")
	s.set(2, rollout.Unhealthy)
	s.publish()
	s.expect("Waiting [Soaking Pending] 3322 new 32")

	s.set(2, rollout.Ready)
	s.in.Settings.Approval = &v1alpha1.RolloutApproval{Revision: 3, Stages: []string{"production"}}
	s.state = rollout.Next(s.state, s.in)
	s.pass(&s.in.Instances[2])
	s.set(2, rollout.Unhealthy)
	s.expect("Stopped [Complete Progressing] 3332 new 32")
	s.publish()
	s.expect("Waiting [Soaking Pending] 4442 new 42")
}

func TestAnEditOfTheSettingsRestartsNothingAndOpensNothing(t *testing.T) {
	s := newTeams(t, soakThenApproval)
	s.publish()
	s.wait(time.Hour)
	s.in.Settings = settingsFrom(t, `{paused: true, stages: [{name: first, workspaces: ["root:a:production"]}, {name: staging, workspaces: ["root:*:staging"], soak: 90m}]}`)
	s.wait(30 * time.Minute)
	s.expect("Paused [Pending Complete Pending] 2211 new 21")
	s.in.Settings.Paused = false
	s.settle()
	s.expect("Complete [Complete Complete Complete] 2222 new 22")

	s.publish()
	s.in.Settings.Stages = nil
	if next := rollout.Next(s.state, s.in); next.State != v1alpha1.RolloutProgressing || next.Position >= 1<<32 || next.SoakStartTime != nil {
		t.Errorf("without stages, the rollout is %+v", next)
	}
}

func TestStagesChangeNothingUnderManualOrWithoutInstances(t *testing.T) {
	s := newTeams(t, "strategy: Manual\n"+soakThenApproval)
	s.publish()
	s.expect("Complete [] 1111 new 22")

	s = newTeams(t, soakThenApproval)
	s.in.Instances = nil
	s.publish()
	s.expect("Complete [Complete Complete]  new 22")
}

func TestAnInstanceIsInTheFirstStageThatMatchesItsOutermostParent(t *testing.T) {
	settings := settingsFrom(t, `stages: [{name: a, workspaces: ["root:*:staging"], namespaces: [test-*]}, {name: b, workspaces: ["root:*"]}, {name: c, namespaces: [web]}]`)
	for place, want := range map[rollout.Place]int{
		placeAt("root:x:staging", "test-1"): 0, placeAt("root:x:staging", "web"): 2, placeAt("root:x:y:staging", "test-1"): 3,
		placeAt("root:x", ""): 1, placeAt("", "web"): 2, placeAt("", "test-1"): 3,
	} {
		if stages := rollout.Divide(settings, []rollout.Instance{{Place: place}}); stages[want].Instances != 1 {
			t.Errorf("%v: got %+v, want stage %d", place, stages, want)
		}
	}
	key := func(cluster logicalcluster.Name) string {
		return v1alpha1.InstanceKey{Cluster: cluster, Namespace: "web", Name: "shop"}.String()
	}
	nested := &metav1.ObjectMeta{
		Namespace: "inner", Labels: map[string]string{v1alpha1.LabelInstanceUID: "1"},
		Annotations: map[string]string{v1alpha1.AnnotationInstance: key("parent"), v1alpha1.AnnotationRootInstance: key("team")},
	}
	if got := rollout.RootOf(nested); got != (rollout.Root{Cluster: "team", Namespace: "web"}) {
		t.Errorf("got %+v", got)
	}
}

func TestMistakesInStagesAreNamed(t *testing.T) {
	for stages, want := range map[string]string{
		`{name: rest}`: "[0].name", `{name: A}`: "[0].name", `{name: a, namespaces: [x]}, {name: a}`: "[1].name", `{name: a}, {name: b}`: "[0]",
		`{name: a, soak: -1s}`: "[0].soak", `{name: a, workspaces: ["root:.*"]}`: "[0].workspaces[0]", `{name: a, workspaces: ["root:**"]}`: "[0].workspaces[0]",
		`{name: a, namespaces: ["a:b"]}`: "[0].namespaces[0]",
	} {
		if errs := rollout.Validate(settingsFrom(t, "stages: ["+stages+"]"), field.NewPath("rollout")); len(errs) != 1 || errs[0].Field != "rollout.stages"+want {
			t.Errorf("%s: got %v", stages, errs)
		}
	}
}
