package rollout_test

import (
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// failingFleet has a second revision, and instances that have failed before it.
func failingFleet(rows ...v1alpha1.ComposedResource) *fleet {
	f := newFleet(3)
	for i := range f.instances {
		instance := &f.instances[i]
		instance.Consumer, instance.Health, instance.Composition.Resources = "consumer", rollout.Failing, rows
	}
	f.newest = 2
	return f
}

var (
	functionDown = v1alpha1.ComposedResource{State: v1alpha1.StateFailed, Reason: v1alpha1.ReasonFunctionUnavailable}
	failedChild  = v1alpha1.ComposedResource{State: v1alpha1.StateFailed}
)

func TestARolloutWaitsForTheEndOfAnOutage(t *testing.T) {
	for name, row := range map[string]v1alpha1.ComposedResource{"function": functionDown, "plane": failedChild} {
		for _, end := range []string{"good", "broken", "never"} {
			t.Run(name+"/"+end, func(t *testing.T) {
				f := failingFleet(row)
				f.unreachable = "consumer"
				f.settle()
				f.expect(t, v1alpha1.RolloutProgressing, "waiting for 1 of 1 instances")
				f.expect(t, v1alpha1.RolloutProgressing, ": no answer")
				if end == "never" {
					f.now = f.now.Add(10 * time.Minute)
				} else {
					f.unreachable, f.rejected[2] = "", end == "broken"
					for i := range f.instances {
						f.instances[i].Health, f.instances[i].Composition = rollout.Ready, v1alpha1.Composition{GraphRevision: 1}
					}
				}
				f.settle()
				if end == "good" {
					f.expect(t, v1alpha1.RolloutComplete, "all instances have revision 2")
					return
				}
				f.expect(t, v1alpha1.RolloutStopped, "can't get revision 2")
				if got := rollout.GoalOfNew(f.state, rollout.Choice{}, f.newest); got != 1 {
					t.Errorf("a new instance gets revision %d", got)
				}
			})
		}
	}
}

// TestAnOutageDoesNotExcuseARevisionWithAnotherFunction which answers while the present one doesn't.
func TestAnOutageDoesNotExcuseARevisionWithAnotherFunction(t *testing.T) {
	f := failingFleet(functionDown)
	f.rejected[2] = true
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "can't get revision 2: no")

	f = failingFleet(functionDown)
	f.broken[2] = rollout.Unhealthy
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "has failed with revision 2")

	f = failingFleet(functionDown, failedChild)
	f.rejected[2] = true
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "0 of 3 instances")
}

func TestNoRolloutWaitsForAHostThatIsGivenUp(t *testing.T) {
	f := failingFleet(failedChild)
	for i := range f.instances {
		f.instances[i].Composition.Rejected = &v1alpha1.RejectedRevision{Revision: 2, Message: "a: the provider has given up its host"}
	}
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "0 of 3 instances")
}

// stoppedByOutage has a rollout whose first instance could not try the revision for a whole step.
func stoppedByOutage(t *testing.T) *fleet {
	f := failingFleet(functionDown)
	f.unreachable = "consumer"
	f.settle()
	f.now = f.now.Add(time.Hour)
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "continues by itself")
	return f
}

// endOutage lets all instances try again.
func (f *fleet) endOutage() {
	f.unreachable = ""
	for i := range f.instances {
		instance := &f.instances[i]
		instance.Health, instance.Composition.Resources = rollout.Ready, nil
		if rollout.Goal(f.state, instance.Consumer, instance.UID, instance.Choice, 1) == 2 {
			instance.Composition.Rejected = nil
		}
	}
}

func TestARolloutThatAnOutageHasStoppedContinuesAfterIt(t *testing.T) {
	f := stoppedByOutage(t)
	f.endOutage()
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances have revision 2")

	f = stoppedByOutage(t)
	f.broken[2] = rollout.NotReady
	f.endOutage()
	f.settle()
	f.expect(t, v1alpha1.RolloutProgressing, "waiting for 1 of 1 instances")
	f.now = f.now.Add(time.Hour)
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "was ready, and is not ready")
	if f.endOutage(); f.settle() != nil || f.with(2) != 1 || f.state.State != v1alpha1.RolloutStopped {
		t.Errorf("%d instances have the broken revision, and the rollout is %s", f.with(2), f.state.State)
	}
}

func TestAnOutageAfterTheMoveOnlyStopsARolloutWhileItLasts(t *testing.T) {
	f := newFleet(3)
	f.newest, f.broken[2] = 2, rollout.Failing
	f.settle()
	for i := range f.instances {
		f.instances[i].Health, f.instances[i].Composition.Resources = rollout.Failing, []v1alpha1.ComposedResource{functionDown}
	}
	f.now = f.now.Add(time.Hour)
	f.settle()
	f.expect(t, v1alpha1.RolloutStopped, "continues by itself")
	delete(f.broken, 2)
	f.endOutage()
	f.settle()
	f.expect(t, v1alpha1.RolloutComplete, "all instances have revision 2")
}

func TestAPauseOutlastsAnOutage(t *testing.T) {
	f := stoppedByOutage(t)
	f.settings.Paused = true
	f.settle()
	f.endOutage()
	if f.settle(); f.with(2) != 0 || f.state.State != v1alpha1.RolloutPaused {
		t.Errorf("%d instances were moved, and the rollout is %s", f.with(2), f.state.State)
	}
}
