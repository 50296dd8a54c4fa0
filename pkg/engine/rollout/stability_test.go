package rollout_test

import (
	"slices"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// behaviour says whether a workload reports that it is ready, so many seconds after it was changed.
type behaviour func(age int) bool

func works(age int) bool           { return age >= 3 }
func neverStarts(int) bool         { return false }
func crashesAfter30s(age int) bool { return age%33 >= 3 }

// An operator keeps its old status for a while.
func failsLate(age int) bool    { return age < 10 }
func restartsLate(age int) bool { return age < 40 || age >= 45 }

// running is a fleet whose instances have a workload, and a pass in each second.
type running struct {
	*fleet
	workloads  []workload
	behaviours map[int64]behaviour  // of the revisions that change the workload
	refuses    func(*workload) bool // may be nil
}

type workload struct {
	revision   int64
	age        int
	conditions []metav1.Condition
}

func newRunning(size int) *running {
	r := &running{fleet: newFleet(size), behaviours: map[int64]behaviour{1: works}}
	for range size {
		r.workloads = append(r.workloads, workload{revision: 1, age: 1000})
	}
	return r
}

// publish makes a revision, which leaves the workload of the last one as it is if b is nil.
func (r *running) publish(b behaviour) {
	r.newest++
	r.behaviours[r.newest] = b
}

func (r *running) run(seconds int) {
	for range seconds {
		r.now = r.now.Add(time.Second)
		r.count()
		for i := range r.instances {
			r.pass(&r.instances[i], &r.workloads[i])
		}
	}
}

func (r *running) pass(i *rollout.Instance, w *workload) {
	has := &i.Composition
	has.Previous = rollout.AdvanceStability(r.state, *has, r.now)
	w.age++
	if goal := rollout.Goal(rollout.StatusFor(r.state, *has, w.conditions), i.Consumer, i.UID, i.Choice, has.GraphRevision); goal != has.GraphRevision {
		has.Previous = rollout.Previous(r.state, *has, i.Health == rollout.Ready)
		has.GraphRevision, has.Previous.Until = goal, &metav1.Time{Time: r.now}
		for r.behaviours[goal] == nil {
			goal--
		}
		if goal != w.revision {
			w.revision, w.age, has.Previous = goal, 0, rollout.BeginStability(has.Previous)
		}
	}
	health, state, status := rollout.NotReady, v1alpha1.StateApplied, metav1.ConditionFalse
	if r.behaviours[w.revision](w.age) {
		health, state, status = rollout.Ready, v1alpha1.StateReady, metav1.ConditionTrue
	}
	i.Health, has.Resources = health, []v1alpha1.ComposedResource{{State: state}}
	meta.SetStatusCondition(&w.conditions, metav1.Condition{Type: v1alpha1.ConditionReady, Status: status, LastTransitionTime: metav1.NewTime(r.now)})
	seen := rollout.StabilityObservation{Ready: health == rollout.Ready, Time: r.now}
	if r.refuses != nil && r.refuses(w) {
		seen.Refused = "web"
		has.Resources[0] = v1alpha1.ComposedResource{ID: "web", State: state, Reason: v1alpha1.ReasonNotSynced, Message: "reports Synced=False"}
	}
	has.Previous = rollout.ObserveStability(*has, seen)
}

// after runs for some seconds, and then expects that so many instances have the newest revision.
func (r *running) after(t *testing.T, seconds, want int) {
	t.Helper()
	r.run(seconds)
	if got := r.with(r.newest); got != want {
		t.Fatalf("%d instances have revision %d, want %d; the rollout is %s: %s", got, r.newest, want, r.state.State, r.state.Message)
	}
}

// canary is the first instance with the newest revision.
func (r *running) canary() *rollout.Instance {
	for i := range r.instances {
		if r.instances[i].Composition.GraphRevision == r.newest {
			return &r.instances[i]
		}
	}
	return nil
}

func TestAFailureThatShowsLateBreaksOneOfFiveInstances(t *testing.T) {
	for name, test := range map[string]struct {
		behaviour
		message string
	}{
		"a missing image":      {neverStarts, "is not ready 10m0s after"},
		"a crash":              {crashesAfter30s, "does not stay ready with revision 2: no endpoint"},
		"an operator's status": {failsLate, "is not ready 10m0s after"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRunning(5)
			r.publish(test.behaviour)
			r.after(t, 700, 1)
			r.expect(t, v1alpha1.RolloutStopped, test.message)
			r.publish(works)
			r.after(t, 75, 5)
			r.expect(t, v1alpha1.RolloutComplete, "")
		})
	}
}

func TestOnlyAChangedWorkloadMustStayReady(t *testing.T) {
	r := newRunning(5)
	r.publish(works)
	r.after(t, 63, 1)
	r.expect(t, v1alpha1.RolloutProgressing, "to stay ready for 60s")
	r.after(t, 12, 5)
	r.expect(t, v1alpha1.RolloutComplete, "")
	r.publish(nil)
	r.after(t, 2, 5)
	r.settings.MinReadySeconds = new(int32(0))
	r.run(1)
	r.publish(works)
	r.after(t, 5, 3)
}

func TestTheLastStepWaitsIfTheFieldIsSet(t *testing.T) {
	r := newRunning(1)
	r.settings.MinReadySeconds = new(int32(60))
	r.publish(works)
	r.run(63)
	r.expect(t, v1alpha1.RolloutProgressing, "to stay ready")
	r.run(3)
	r.expect(t, v1alpha1.RolloutComplete, "")
}

func TestOneRelapseStartsTheTimeAgainOutsideTheTimeout(t *testing.T) {
	r := newRunning(5)
	r.settings.StepTimeout = &metav1.Duration{Duration: 10 * time.Second}
	r.publish(restartsLate)
	r.after(t, 45+60, 1)
	r.after(t, 4, 3)
}

func TestTimeCountsAcrossARestartOnceAPassHasSeenTheChildren(t *testing.T) {
	for want, b := range map[int]behaviour{3: works, 1: failsLate} {
		r := newRunning(5)
		r.publish(b)
		r.run(5)
		r.now = r.now.Add(2 * time.Minute)
		for i := range r.workloads {
			r.workloads[i].age += 120
		}
		r.after(t, 1, 1)
		r.after(t, 1, want)
	}
}

func TestAnUnrelatedEditDoesNotCarryAnUntriedWorkloadToAll(t *testing.T) {
	r := newRunning(5)
	r.publish(crashesAfter30s)
	r.run(10)
	r.publish(nil)
	r.after(t, 100, 1)
	r.expect(t, v1alpha1.RolloutStopped, "does not stay ready with revision 3")
}

func TestAnotherInstanceTakesThePlaceOfOneThatItsUserChanges(t *testing.T) {
	r := newRunning(5)
	r.publish(crashesAfter30s)
	r.run(10)
	changed := &r.canary().Composition
	changed.Previous = rollout.Passed(changed.Previous)
	r.after(t, 100, 2)
	r.expect(t, v1alpha1.RolloutStopped, "does not stay ready")
}

func TestAReadyInstanceWhoseWorkloadNeverFinishesStopsTheRollout(t *testing.T) {
	r := newRunning(5)
	r.settings.MinReadySeconds = new(int32(0))
	r.publish(works)
	r.run(1)
	i := r.canary()
	i.Health, i.Composition.Previous = rollout.Ready, rollout.ObserveStability(i.Composition, rollout.StabilityObservation{Ready: true, RollingOut: "web"})
	r.now = r.now.Add(10 * time.Minute)
	r.count()
	r.expect(t, v1alpha1.RolloutStopped, `resource "web" has not finished its own rollout`)
}

func TestACorrectionReachesAllBrokenInstancesAtOnce(t *testing.T) {
	for name, test := range map[string]struct {
		behaviour
		broken int
		state  v1alpha1.RolloutState
	}{
		"down":                     {neverStarts, 3, v1alpha1.RolloutProgressing},
		"between two crashes":      {crashesAfter30s, 3, v1alpha1.RolloutStopped},
		"down after a rollout":     {failsLate, 5, v1alpha1.RolloutComplete},
		"crashing after a rollout": {crashesAfter30s, 5, v1alpha1.RolloutComplete},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRunning(5)
			r.settings.Steps = []intstr.IntOrString{intstr.FromInt(test.broken)}
			r.publish(test.behaviour)
			r.after(t, 80, test.broken)
			r.expect(t, test.state, "")
			r.settings = v1alpha1.Rollout{Paused: true}
			r.publish(works)
			r.after(t, 1, 0)
			r.settings.Paused = false
			r.after(t, 1, test.broken)
		})
	}
}

func TestPodsThatRestartDuringARolloutDoNotGetItsRevision(t *testing.T) {
	r := newRunning(5)
	r.publish(works)
	r.after(t, 700, 5)
	r.publish(neverStarts)
	for range 3 {
		r.after(t, 10, 1)
		for i := range r.workloads {
			r.workloads[i].age = 0
		}
	}
}

func TestACorrectionThatRepairsNothingDoesNotSucceed(t *testing.T) {
	r := newRunning(5)
	r.settings.MinReadySeconds = new(int32(0))
	r.publish(failsLate)
	r.after(t, 30, 5)
	r.expect(t, v1alpha1.RolloutComplete, "")
	r.publish(neverStarts)
	r.after(t, 700, 5)
	r.expect(t, v1alpha1.RolloutStopped, "revision 3")
}

func TestARolloutGoesOnAfterAnOutageOfTheHostDuringItsWait(t *testing.T) {
	r := newRunning(5)
	r.publish(works)
	r.run(10)
	i := r.canary()
	i.Health, i.Composition.Resources = rollout.Failing, []v1alpha1.ComposedResource{{State: v1alpha1.StateFailed, Reason: v1alpha1.ReasonPlaneUnavailable}}
	i.Composition.Previous = rollout.ObserveStability(i.Composition, rollout.StabilityObservation{Time: r.now})
	r.now = r.now.Add(time.Hour)
	r.count()
	r.expect(t, v1alpha1.RolloutStopped, "when this outage is over")
	r.after(t, 60, 1)
	r.after(t, 4, 3)
}

func TestAnInstanceWithoutAWorkloadDoesNotVouchForIt(t *testing.T) {
	for name, test := range map[string]struct {
		apiVersion, kind string
		without          int // so many of the first instances leave the child out
		want             []int
	}{
		"all have it":       {"apps/v1", "Deployment", 0, []int{1, 9}},
		"the first has not": {"apps/v1", "Deployment", 1, []int{1, 1, 8}},
		"none keeps it":     {"example.org/v1", "Server", 10, []int{1, 1, 1, 1, 1, 5}},
		"it is no workload": {"v1", "ConfigMap", 1, []int{1, 9}},
	} {
		f := newFleet(10)
		row := v1alpha1.ComposedResource{ID: "web", APIVersion: test.apiVersion, Kind: test.kind, Name: "web"}
		var steps []int
		for f.newest = 2; f.with(2) < 10 && len(steps) < 10; steps = append(steps, f.step()) {
			for i := range f.instances {
				if has := &f.instances[i].Composition; has.Resources == nil {
					has.Resources = []v1alpha1.ComposedResource{row}
					if has.GraphRevision == 2 && f.with(2) <= test.without {
						has.Resources[0].Name = ""
					}
				}
			}
		}
		if !slices.Equal(steps, test.want) {
			t.Errorf("%s: the steps are %v, want %v", name, steps, test.want)
		}
	}
}
