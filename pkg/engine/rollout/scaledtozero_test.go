package rollout_test

import (
	"slices"
	"testing"
	"time"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// settleScaled plays an hour, in which only the instances that are awake have Pods, and can be broken. Each revision changes their workload.
func (f *fleet) settleScaled(awake ...int) (steps []int) {
	hasMoved := make([]bool, len(f.instances))
	for range 120 {
		for at := range f.instances {
			i := &f.instances[at]
			had := &i.Composition
			seen := rollout.StabilityObservation{Time: f.now, WasScaledToZero: rollout.IsScaledToZero(had.Resources)}
			had.Resources, i.Health = []v1alpha1.ComposedResource{{Reason: v1alpha1.ReasonScaledToZero}}, rollout.Ready
			if slices.Contains(awake, at) {
				had.Resources = nil
				if health, isBroken := f.broken[had.GraphRevision]; isBroken {
					i.Health = health
				}
			}
			if hasMoved[at] {
				had.Previous = rollout.BeginStability(had.Previous)
			}
			if f.state != nil {
				had.Previous = rollout.AdvanceStability(f.state, *had, f.now)
			}
			seen.Ready = i.Health == rollout.Ready
			had.Previous = rollout.ObserveStability(*had, seen)
		}
		before := slices.Clone(f.instances)
		if changed := f.step(); changed > 0 {
			steps = append(steps, changed)
		}
		for at, i := range f.instances {
			hasMoved[at] = i.Composition.GraphRevision != before[at].Composition.GraphRevision
		}
		f.now = f.now.Add(30 * time.Second)
	}
	return steps
}

func TestAnInstanceWithPodsTriesARevisionFirst(t *testing.T) {
	f := newFleet(20)
	f.newest, f.broken[2] = 2, rollout.Unhealthy
	if steps := f.settleScaled(7); !slices.Equal(steps, []int{1}) {
		t.Errorf("the steps are %v", steps)
	}
	f.expect(t, v1alpha1.RolloutStopped, "i7 was ready")

	f.newest = 3
	f.settleScaled(7)
	if f.state.CompletedRevision != 3 || f.with(3) != 20 {
		t.Errorf("after the correction: %+v", f.state)
	}
}

func TestWithoutPodsARevisionStaysUntriedUntilAnInstanceHasSome(t *testing.T) {
	for _, isBroken := range []bool{false, true} {
		f := newFleet(5)
		f.newest = 2
		if isBroken {
			f.broken[2] = rollout.Unhealthy
		}
		f.settleScaled()
		if f.state.State != v1alpha1.RolloutComplete || !f.state.Untried || f.state.CompletedRevision != 1 || f.with(2) != 5 {
			t.Errorf("without Pods: %+v", f.state)
		}
		f.settleScaled(3)
		if isBroken {
			f.expect(t, v1alpha1.RolloutStopped, "i3 was ready, and has failed with revision 2")
		} else if f.state.Untried || f.state.CompletedRevision != 2 {
			t.Errorf("with Pods: %+v", f.state)
		}
	}
}

func TestARevisionThatChangesNoWorkloadNeedsNoPods(t *testing.T) {
	f := newFleet(5)
	f.newest = 2
	for range 20 {
		for at := range f.instances {
			f.instances[at].Composition.Resources = []v1alpha1.ComposedResource{{Reason: v1alpha1.ReasonScaledToZero}}
		}
		f.step()
	}
	if f.state.Untried || f.state.CompletedRevision != 2 {
		t.Errorf("got %+v", f.state)
	}
}
