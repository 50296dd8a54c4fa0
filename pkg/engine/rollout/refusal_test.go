package rollout_test

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func staysReady(int) bool { return true }

func TestARefusedSpecStopsARolloutUntilARevisionEndsTheRefusal(t *testing.T) {
	r := newRunning(5)
	r.refuses = func(w *workload) bool { return w.revision == 2 || w.revision == 3 }
	for _, b := range []behaviour{staysReady, staysReady, nil} {
		r.publish(b)
		r.after(t, 599, 1)
		r.expect(t, v1alpha1.RolloutProgressing, `resource "web" refuses the new spec: reports Synced=False`)
		r.after(t, 3, 1)
		r.expect(t, v1alpha1.RolloutStopped, "has not taken effect after 10m0s")
	}
	r.publish(staysReady)
	r.after(t, 70, 5)
}

func TestBriefRefusalsOnlyDelayARollout(t *testing.T) {
	r := newRunning(5)
	r.refuses = func(w *workload) bool { return w.age < 60 && w.age%20 >= 10 }
	r.publish(staysReady)
	r.after(t, 120, 1)
	r.after(t, 10, 5)
}

func TestAnEarlierRefusalStopsNothing(t *testing.T) {
	r := newRunning(5)
	r.refuses = func(*workload) bool { return true }
	r.run(1)
	r.publish(staysReady)
	r.after(t, 70, 5)
	r.expect(t, v1alpha1.RolloutComplete, "")
}

func TestAnInstanceWithAnEarlierRefusalVouchesForNothing(t *testing.T) {
	for earlier := range 5 {
		r := newRunning(5)
		r.refuses = func(w *workload) bool { return w == &r.workloads[earlier] || w.revision == 2 }
		r.run(1)
		r.publish(staysReady)
		r.run(700)
		r.expect(t, v1alpha1.RolloutStopped, "refuses")
		if r.with(2) > 2 {
			t.Errorf("%d instances have the refused revision", r.with(2))
		}
	}
}

func TestACorrectionReachesAllRefusedInstancesAtOnce(t *testing.T) {
	r := newRunning(8)
	r.publish(staysReady)
	r.after(t, 63, 3)
	r.refuses = func(w *workload) bool { return w.revision == 2 }
	r.after(t, 10, 5)
	r.publish(staysReady)
	r.after(t, 1, 5)
}
