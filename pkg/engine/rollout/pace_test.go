package rollout_test

import (
	"testing"

	"k8s.io/apimachinery/pkg/util/intstr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestDefaultStepsRestartAQuarterAtATime(t *testing.T) {
	for name, test := range map[string]struct {
		behaviour
		steps               []intstr.IntOrString
		size, peak, seconds int
	}{
		"a Deployment":         {works, nil, 40, 10, 150},
		"rounded up":           {works, nil, 9, 3, 80},
		"an operator's status": {restartsLate, nil, 20, 5, 360},
		"the author's steps":   {works, []intstr.IntOrString{intstr.FromInt32(1)}, 20, 19, 70},
		"no restart":           {nil, nil, 40, 0, 4},
	} {
		t.Run(name, func(t *testing.T) {
			r, peak := newRunning(test.size), 0
			r.settings.Steps = test.steps
			r.publish(test.behaviour)
			for range test.seconds {
				r.run(1)
				peak = max(peak, int(r.state.Instances[0].NotReady))
			}
			r.expect(t, v1alpha1.RolloutComplete, "all instances")
			if peak != test.peak {
				t.Errorf("%d instances restart at a time, want %d", peak, test.peak)
			}
		})
	}
}

func TestASlowInstanceTakesOnlyItsOwnPlaceInTheQuarter(t *testing.T) {
	r := newRunning(8)
	r.publish(works)
	r.after(t, 66, 3)
	for i := range r.workloads {
		if r.workloads[i].age == 0 {
			r.workloads[i].age = -100
			break
		}
	}
	r.after(t, 30, 8)
	r.expect(t, v1alpha1.RolloutProgressing, "waiting for 1 of 8")
}

func TestInstancesThatWereNotReadyTakeNoPlaceInTheQuarter(t *testing.T) {
	r := newRunning(8)
	for i := range 5 {
		r.workloads[i].age = -1000
	}
	r.run(1)
	r.publish(works)
	r.after(t, 68, 8)
}

func TestAPauseHoldsTheLastStep(t *testing.T) {
	r := newRunning(8)
	r.publish(works)
	r.after(t, 66, 3)
	r.settings.Paused = true
	r.after(t, 100, 3)
	r.settings.Paused = false
	r.after(t, 1, 5)
}
