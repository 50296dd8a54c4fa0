package rollout_test

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

func TestInstancesThatWereAllSkippedReturnInSteps(t *testing.T) {
	for name, test := range map[string]struct {
		settings v1alpha1.Rollout
		want     []int
	}{
		"by default":  {want: []int{1, 1, 18}},
		"Manual":      {v1alpha1.Rollout{Strategy: v1alpha1.RolloutManual}, []int{1, 1, 18}},
		"all at once": {v1alpha1.Rollout{Steps: []intstr.IntOrString{intstr.FromString("100%")}}, []int{20}},
		"paused":      {v1alpha1.Rollout{Paused: true}, nil},
	} {
		f := newFleet(20)
		f.settings, f.newest = test.settings, 2
		for i := range f.instances {
			f.instances[i].AwaitsClaim, f.instances[i].Choice.Latest = true, true
		}
		f.settle()
		f.expect(t, v1alpha1.RolloutComplete, "0 of 20")
		for i := range f.instances {
			f.instances[i].AwaitsClaim = false
		}
		if got := f.settle(); !slices.Equal(got, test.want) {
			t.Errorf("%s: the steps are %v, want %v", name, got, test.want)
		}
	}
}

func TestUnreadyInstancesGetAnUntriedRevisionInGrowingSteps(t *testing.T) {
	f := newFleet(250)
	for i := range 249 {
		f.instances[i].Health = rollout.NotReady
	}
	f.instances[249].Paused, f.newest = true, 2
	if got, want := f.settle(), []int{1, 1, 2, 4, 8, 16, 32, 64, 100, 21}; !slices.Equal(got, want) || !f.state.Untried {
		t.Errorf("the steps are %v, want %v; untried is %t", got, want, f.state.Untried)
	}
}

func TestAHeldInstanceMayGetAnUntriedRevisionThatItsChildrenHave(t *testing.T) {
	state := &v1alpha1.RolloutStatus{State: v1alpha1.RolloutComplete, Untried: true, Revision: 2, CompletedRevision: 1}
	for hold, want := range map[string]int64{"": 1, "held": 2} {
		own := rollout.StatusFor(state, v1alpha1.Composition{GraphRevision: 1, Hold: hold}, nil)
		if got := rollout.Goal(own, "", "a", rollout.Choice{}, 1); got != want {
			t.Errorf("with the hold %q, the goal is %d, want %d", hold, got, want)
		}
	}
}
