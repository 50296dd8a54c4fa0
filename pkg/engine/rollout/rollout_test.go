package rollout_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// fleet is a blueprint with instances, which do what a controller would: each gets the revision that the rollout lets it have.
type fleet struct {
	state     *v1alpha1.RolloutStatus
	settings  v1alpha1.Rollout
	newest    int64
	instances []rollout.Instance
	now       time.Time
	since     time.Time
	// broken and rejected are revisions with which instances are not ready, or which they can't get.
	broken   map[int64]rollout.Health
	rejected map[int64]bool
	local    bool // they are rejected because of their own workspaces
	// hostile consumers have instances that are never ready after a change, or only can't be reached.
	hostile, unreachable logicalcluster.Name
}

func newFleet(size int) *fleet {
	f := &fleet{newest: 1, now: time.Unix(1e9, 0), broken: map[int64]rollout.Health{}, rejected: map[int64]bool{}}
	for i := range size {
		f.instances = append(f.instances, rollout.Instance{
			UID: types.UID(fmt.Sprint(i)), Name: fmt.Sprint("i", i), Health: rollout.Ready, Reason: "no endpoint", Composition: v1alpha1.Composition{GraphRevision: 1},
		})
	}
	f.step()
	return f
}

// step computes the next state, and then gives instances their revisions. It returns how many have changed.
func (f *fleet) step() (changed int) {
	f.state = rollout.Next(f.state, rollout.Situation{
		Settings: &f.settings, Newest: f.newest, Instances: f.instances, Now: f.now, Since: f.since,
	})
	for i := range f.instances {
		instance := &f.instances[i]
		had := &instance.Composition
		goal := rollout.Goal(f.state, instance.Consumer, instance.UID, instance.Choice, had.GraphRevision)
		switch {
		case goal == had.GraphRevision || instance.AwaitsClaim || instance.Paused || had.Rejected != nil && had.Rejected.Revision == goal:
			continue
		case instance.Consumer != "" && instance.Consumer == f.unreachable:
			had.Rejected = &v1alpha1.RejectedRevision{Revision: goal, Message: "no answer", Temporary: true}
		case f.rejected[goal]:
			had.Rejected = &v1alpha1.RejectedRevision{Revision: goal, Message: "no", Local: f.local}
		default:
			instance.Composition = v1alpha1.Composition{GraphRevision: goal, Previous: rollout.Previous(f.state, *had, instance.Health == rollout.Ready)}
			instance.Health = rollout.Ready
			if health, ok := f.broken[goal]; ok {
				instance.Health = health
			}
			if instance.Consumer != "" && instance.Consumer == f.hostile {
				instance.Health = rollout.NotReady
			}
		}
		changed++
	}
	return changed
}

// settle steps until nothing changes, and returns how many instances each step has changed.
func (f *fleet) settle() (steps []int) {
	for range 100 {
		before := f.state
		changed := f.step()
		if changed == 0 && cmp.Equal(before, f.state) {
			return steps
		}
		if changed > 0 {
			steps = append(steps, changed)
		}
	}
	panic("the rollout never settles")
}

func (f *fleet) expect(t *testing.T, state v1alpha1.RolloutState, message string) {
	t.Helper()
	if f.state.State != state || !strings.Contains(f.state.Message, message) {
		t.Errorf("the rollout is %s: %s; want %s: %s", f.state.State, f.state.Message, state, message)
	}
}

// with counts the instances that have a revision.
func (f *fleet) with(revision int64) (count int) {
	for _, i := range f.instances {
		if i.Composition.GraphRevision == revision {
			count++
		}
	}
	return count
}

func TestInstancesGetARevisionInSteps(t *testing.T) {
	for name, test := range map[string]struct {
		size  int
		steps []intstr.IntOrString
		want  []int
	}{
		"by default":             {20, nil, []int{1, 1, 18}},
		"few instances":          {3, nil, []int{1, 2}},
		"one instance":           {1, nil, []int{1}},
		"no instance":            {0, nil, nil},
		"chosen steps":           {10, []intstr.IntOrString{intstr.FromInt32(2), intstr.FromString("50%")}, []int{2, 3, 5}},
		"steps beyond the fleet": {4, []intstr.IntOrString{intstr.FromInt32(10)}, []int{4}},
	} {
		f := newFleet(test.size)
		f.settings.Steps, f.newest = test.steps, 2
		if diff := cmp.Diff(test.want, f.settle()); diff != "" {
			t.Errorf("%s: -want +got:\n%s", name, diff)
		}
		f.expect(t, v1alpha1.RolloutComplete, "all instances have revision 2")
		if f.state.CompletedRevision != 2 {
			t.Errorf("%s: the last completed revision is %d", name, f.state.CompletedRevision)
		}
	}
}

func TestABrokenRevisionStopsAtTheFirstInstanceAndACorrectedOneGoesOn(t *testing.T) {
	for name, health := range map[string]rollout.Health{"unhealthy": rollout.Unhealthy, "not ready": rollout.NotReady, "failing": rollout.Failing} {
		f := newFleet(20)
		f.newest, f.broken[2], f.broken[3] = 2, health, health
		f.settle()
		if health != rollout.Unhealthy {
			f.expect(t, v1alpha1.RolloutProgressing, "waiting for 1 of 1 instances")
			f.expect(t, v1alpha1.RolloutProgressing, ": no endpoint")
			f.now = f.now.Add(10 * time.Minute)
			f.settle()
		}
		f.expect(t, v1alpha1.RolloutStopped, "was ready")
		if f.with(2) != 1 || f.state.CompletedRevision != 1 {
			t.Errorf("%s: %d instances have the broken revision, and %d is completed", name, f.with(2), f.state.CompletedRevision)
		}
		if got := rollout.GoalOfNew(f.state, rollout.Choice{}, f.newest); got != 1 {
			t.Errorf("%s: a new instance gets revision %d, want the last completed one", name, got)
		}

		f.newest = 3 // no better: the same instance shows it
		f.settle()
		f.now = f.now.Add(10 * time.Minute)
		f.settle()
		f.expect(t, v1alpha1.RolloutStopped, "revision 3")
		if f.with(3) != 1 || f.with(2) != 0 {
			t.Errorf("%s: %d instances have revision 3, and %d are left with 2", name, f.with(3), f.with(2))
		}

		f.newest = 4
		f.settle()
		f.expect(t, v1alpha1.RolloutComplete, "all instances")
		if f.state.PreviousRevision != 1 {
			t.Errorf("%s: a rollback would return to revision %d, which was broken", name, f.state.PreviousRevision)
		}
	}
}

func TestARejectedRevisionStopsTheRollout(t *testing.T) {
	f := newFleet(20)
	f.newest, f.rejected[2] = 2, true
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "can't get revision 2: no")
	if f.with(1) != 20 {
		t.Errorf("%d of 20 instances kept their revision", f.with(1))
	}
	f.newest = 3
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "")
}

// TestAChangeByItsUserIsNotBlamedOnTheRevision has a user break an instance that was ready with the new revision.
func TestAChangeByItsUserIsNotBlamedOnTheRevision(t *testing.T) {
	f := newFleet(20)
	f.newest = 2
	f.step()
	for i := range f.instances {
		if changed := &f.instances[i]; changed.Composition.GraphRevision == 2 {
			changed.Composition.Previous, changed.Health = rollout.Passed(changed.Composition.Previous), rollout.Unhealthy
		}
	}
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances")
}

// TestAnInstanceWhoseWorkspaceRejectsARevisionIsSkipped and another one shows whether the revision is good.
func TestAnInstanceWhoseWorkspaceRejectsARevisionIsSkipped(t *testing.T) {
	f := newFleet(20)
	f.newest, f.rejected[2], f.local = 2, true, true
	f.step()
	delete(f.rejected, 2)
	if diff := cmp.Diff([]int{1, 1, 17}, f.settle()); diff != "" {
		t.Error(diff)
	}
	f.expect(t, v1alpha1.RolloutComplete, "19 of 20 instances have revision 2")
}

// TestOneConsumerHoldsNobodyUpForLong has one with most of the instances. They are never ready after a change, or can't be changed.
func TestOneConsumerHoldsNobodyUpForLong(t *testing.T) {
	for name, unreachable := range map[string]bool{"not ready": false, "unreachable": true} {
		f := newFleet(20)
		for i := range f.instances {
			f.instances[i].Consumer = "hostile"
			if i >= 15 {
				f.instances[i].Consumer = logicalcluster.Name(fmt.Sprint("honest", i))
			}
		}
		if f.hostile = "hostile"; unreachable {
			f.hostile, f.unreachable = "", "hostile"
		}
		f.newest = 2
		f.settle()
		f.now = f.now.Add(10 * time.Minute)
		f.settle()
		f.expect(t, v1alpha1.RolloutStopped, "revision 2")

		f.settings.MaxFailedConsumers, f.newest = 1, 3
		f.settle()
		f.now = f.now.Add(10 * time.Minute)
		f.settle()
		f.expect(t, v1alpha1.RolloutComplete, "Instances of 1 consumer have failed, for example")
		for _, i := range f.instances {
			if i.Consumer != "hostile" && i.Composition.GraphRevision != 3 {
				t.Errorf("%s: %s of %s has revision %d", name, i.Name, i.Consumer, i.Composition.GraphRevision)
			}
		}
		if touched := f.with(2) + f.with(3) - 5; touched > 1 {
			t.Errorf("%s: %d instances of the consumer were touched, want the first at most", name, touched)
		}

		f.hostile, f.unreachable, f.newest = "", "", 4
		f.settle()
		f.expect(t, v1alpha1.RolloutComplete, "all instances have revision 4")
	}
}

// TestARevisionThatIsBrokenForAllStopsAtTheSecondConsumer also if the provider allows that one consumer fails.
func TestARevisionThatIsBrokenForAllStopsAtTheSecondConsumer(t *testing.T) {
	for consumers, want := range map[int]int{1: 1, 4: 2} {
		f := newFleet(20)
		for i := range f.instances {
			f.instances[i].Consumer = logicalcluster.Name(fmt.Sprint(i % consumers))
		}
		f.settings.MaxFailedConsumers = 1
		f.newest, f.broken[2] = 2, rollout.Unhealthy
		f.settle()
		f.expect(t, v1alpha1.RolloutStopped, "was ready")
		if f.with(2) != want {
			t.Errorf("%d consumers: %d instances have the broken revision, want %d", consumers, f.with(2), want)
		}
	}
}

func TestInstancesThatWereNotReadyHoldNothingUp(t *testing.T) {
	f := newFleet(5)
	for i := range f.instances {
		f.instances[i].Health = rollout.NotReady
	}
	f.newest, f.broken[2] = 2, rollout.Unhealthy
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "")
	f.newest, f.rejected[3] = 3, true
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "0 of 5 instances have revision 3")
}

// TestAnInstanceThatBrokeLaterIsNotBlamedOnTheNextRevision has an instance that got its revision in good health, and lost it since.
func TestAnInstanceThatBrokeLaterIsNotBlamedOnTheNextRevision(t *testing.T) {
	f := newFleet(1)
	f.newest = 2
	f.settle()
	f.instances[0].Health = rollout.Unhealthy
	f.newest, f.broken[3] = 3, rollout.Unhealthy
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "")
}

func TestNoStepTimesOutBeforeSomebodyHasLooked(t *testing.T) {
	f := newFleet(2)
	f.newest, f.broken[2] = 2, rollout.NotReady
	f.settle()
	f.now = f.now.Add(time.Hour) // krop was down
	f.since = f.now
	f.settle()
	f.expect(t, v1alpha1.RolloutProgressing, "")
	if at, ok := rollout.Deadline(f.state, &f.settings, f.since, f.now); !ok || !at.Equal(f.now.Add(10*time.Minute)) {
		t.Errorf("the step ends at %v, %v", at, ok)
	}
	f.settings.StepTimeout = &metav1.Duration{Duration: time.Minute}
	f.now = f.now.Add(time.Minute)
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "1m0s")
}

func TestConsumersWhoHaveYetToAcceptAClaimAreSkippedAndCounted(t *testing.T) {
	f := newFleet(10)
	for i := range 4 {
		f.instances[i].AwaitsClaim = true
	}
	f.newest = 2
	if diff := cmp.Diff([]int{1, 5}, f.settle()); diff != "" {
		t.Error(diff)
	}
	f.expect(t, v1alpha1.RolloutComplete, "6 of 10 instances have revision 2")
	want := []v1alpha1.RevisionInstances{{Revision: 2, Ready: 6}, {Revision: 1, WaitingForClaim: 4}}
	if diff := cmp.Diff(want, f.state.Instances); diff != "" {
		t.Error(diff)
	}
	for i := range f.instances {
		f.instances[i].AwaitsClaim = false
	}
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances")
}

func TestPausedInstancesHoldNothingUpAndFollowLater(t *testing.T) {
	f := newFleet(3)
	f.instances[0].Paused = true
	f.newest = 2
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "2 of 3 instances have revision 2")
	f.instances[0].Paused = false
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances")
}

func TestPinnedInstancesStayAndGoBack(t *testing.T) {
	f := newFleet(3)
	f.newest = 2
	f.settle()
	f.instances[0].Choice = rollout.Choice{Revision: 1}
	f.newest = 3
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "2 of 3 instances")
	if f.instances[0].Composition.GraphRevision != 1 {
		t.Errorf("the pinned instance has revision %d", f.instances[0].Composition.GraphRevision)
	}
	f.instances[0].Choice = rollout.Choice{}
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances")
}

func TestManualInstancesStayUntilTheirUsersMoveThem(t *testing.T) {
	f := newFleet(12)
	f.settings.Strategy, f.newest = v1alpha1.RolloutManual, 2
	f.instances[0].Choice, f.instances[1].Choice = rollout.Choice{Latest: true}, rollout.Choice{Revision: 2}
	f.settle()
	if f.with(2) != 2 {
		t.Errorf("%d instances have been moved, want the two that asked for it", f.with(2))
	}
	f.expect(t, v1alpha1.RolloutComplete, "keep their revision until their users choose another, and 2 of 12 have revision 2")
	if got := rollout.GoalOfNew(f.state, rollout.Choice{}, f.newest); got != 2 {
		t.Errorf("a new instance gets revision %d, want the newest", got)
	}

	f.settings.Strategy = v1alpha1.RolloutLatest // now krop moves them, and not all at once
	if steps := f.settle(); len(steps) < 2 || steps[0] > 1 {
		t.Errorf("steps %v", steps)
	}
	f.expect(t, v1alpha1.RolloutComplete, "all instances")
}

func TestAPausedRolloutMovesNothing(t *testing.T) {
	f := newFleet(20)
	f.newest = 2
	f.step()
	f.settings.Paused = true
	f.settle()
	f.expect(t, v1alpha1.RolloutPaused, "1 of 20 instances")
	f.newest = 3
	f.settle()
	f.expect(t, v1alpha1.RolloutPaused, "0 of 20 instances")
	if f.with(3) != 0 {
		t.Errorf("%d instances were moved", f.with(3))
	}
	f.settings.Paused = false
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances")
}

// TestAPausedBlueprintDoesNotTimeOut has an instance that krop moves just before the pause, and that is ready long before its end.
func TestAPausedBlueprintDoesNotTimeOut(t *testing.T) {
	f := newFleet(20)
	f.newest, f.broken[2] = 2, rollout.NotReady
	f.settle()
	f.state = rollout.Pause(f.state)
	f.expect(t, v1alpha1.RolloutPaused, "the blueprint is paused")
	if at, ok := rollout.Deadline(f.state, &f.settings, f.since, f.now); ok {
		t.Errorf("the step ends at %v", at)
	}

	f.now = f.now.Add(time.Hour)
	f.settle()
	f.expect(t, v1alpha1.RolloutProgressing, "waiting for 1 of 1 instances")
	for i := range f.instances {
		f.instances[i].Health = rollout.Ready
	}
	delete(f.broken, 2)
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances")
	if got := rollout.Pause(f.state); got != f.state {
		t.Errorf("a complete rollout becomes %s", got.State)
	}
}

// TestAReplicaThatIsBehindUndoesNothing computes the next state from an older list of instances, or for an older revision.
func TestAReplicaThatIsBehindUndoesNothing(t *testing.T) {
	f := newFleet(20)
	f.newest, f.broken[2] = 2, rollout.Unhealthy
	old := append([]rollout.Instance(nil), f.instances...)
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "")
	for name, behind := range map[string]rollout.Situation{
		"by its list":     {Newest: 2, Instances: old, Now: f.now},
		"by its revision": {Newest: 1, Instances: old, Now: f.now},
	} {
		if got := rollout.Next(f.state, behind); got.State != v1alpha1.RolloutStopped || got.Revision != 2 {
			t.Errorf("%s: it made the rollout of %d %s", name, got.Revision, got.State)
		}
	}
}

func TestARolloutOfAnEarlierReleaseIsComplete(t *testing.T) {
	for _, test := range []struct {
		published, newest int64
		want              v1alpha1.RolloutState
	}{{0, 1, v1alpha1.RolloutComplete}, {4, 4, v1alpha1.RolloutComplete}, {4, 5, v1alpha1.RolloutProgressing}} {
		f := newFleet(3)
		got := rollout.Next(nil, rollout.Situation{Published: test.published, Newest: test.newest, Instances: f.instances, Now: f.now})
		if got.State != test.want {
			t.Errorf("%+v: %s", test, got.State)
		}
	}
}

func TestChoicesAndSettingsThatMakeNoSenseAreRejected(t *testing.T) {
	for value, want := range map[string]rollout.Choice{"3": {Revision: 3}, "latest": {Latest: true}} {
		if got, valid := rollout.ChoiceOf(map[string]string{v1alpha1.AnnotationGraphRevision: value}); got != want || !valid {
			t.Errorf("%s: %+v, valid %v", value, got, valid)
		}
	}
	for _, value := range []string{"", "0", "-1", "newest", "1.5"} {
		if _, valid := rollout.ChoiceOf(map[string]string{v1alpha1.AnnotationGraphRevision: value}); valid {
			t.Errorf("%q is accepted", value)
		}
	}
	for name, test := range map[string]struct {
		settings v1alpha1.Rollout
		want     string
	}{
		"growing":       {v1alpha1.Rollout{Steps: []intstr.IntOrString{intstr.FromInt32(1), intstr.FromString("10%"), intstr.FromString("100%")}}, ""},
		"shrinking":     {v1alpha1.Rollout{Steps: []intstr.IntOrString{intstr.FromString("50%"), intstr.FromString("10%")}}, "rollout.steps[1]"},
		"zero":          {v1alpha1.Rollout{Steps: []intstr.IntOrString{intstr.FromInt32(0)}}, "rollout.steps[0]"},
		"no percentage": {v1alpha1.Rollout{Steps: []intstr.IntOrString{intstr.FromString("many")}}, "rollout.steps[0]"},
		"no time":       {v1alpha1.Rollout{StepTimeout: &metav1.Duration{}}, "rollout.stepTimeout"},
	} {
		errs := rollout.Validate(&test.settings, field.NewPath("rollout"))
		if (len(errs) == 0) != (test.want == "") || len(errs) > 0 && errs[0].Field != test.want {
			t.Errorf("%s: %v, want %q", name, errs, test.want)
		}
	}
}
