package rollout_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// The tests of pkg/engine/rollout play whole rollouts with this package.

var start = time.Unix(1e9, 0)

// wasReady has been ready with revision 2 since start, and has a child with this reason now.
func wasReady(reason string) v1alpha1.Composition {
	record := &v1alpha1.Stability{Ready: true, LastTransitionTime: &metav1.Time{Time: start}, ReadySeconds: 60}
	return v1alpha1.Composition{
		GraphRevision: 2, Previous: &v1alpha1.PreviousRevision{Revision: 1, Ready: true, Stability: record},
		Resources: []v1alpha1.ComposedResource{{Reason: reason}},
	}
}

func TestAnOutageIsNoRelapseAndBreaksNoInstance(t *testing.T) {
	status := &v1alpha1.RolloutStatus{State: v1alpha1.RolloutProgressing, Revision: 3, CompletedRevision: 1}
	notReady := []metav1.Condition{{Type: v1alpha1.ConditionReady, Status: metav1.ConditionFalse, LastTransitionTime: metav1.NewTime(start)}}
	for child, counts := range map[string]bool{
		v1alpha1.ReasonPlaneUnavailable: false, v1alpha1.ReasonFunctionUnavailable: false, v1alpha1.ReasonNotReady: true, v1alpha1.ReasonReferenceMissing: true,
	} {
		composition := wasReady(child)
		got := rollout.ObserveStability(composition, rollout.StabilityObservation{Time: start.Add(time.Hour)}).Stability
		if got.Ready || got.ReadySeconds != 0 || (got.Relapses == 1) != counts {
			t.Errorf("%s: got %+v", child, got)
		}
		if !composition.Previous.Stability.Ready {
			t.Errorf("%s: the argument was changed", child)
		}
		if skips := rollout.StatusFor(status, composition, notReady).Position > 0; skips != counts {
			t.Errorf("%s: it skips the queue: %t", child, skips)
		}
	}
}

func TestTheRecordGoesWhenAnInstanceHasLongBeenReadyAfterItsRollout(t *testing.T) {
	for _, test := range []struct {
		state v1alpha1.RolloutState
		after time.Duration
		kept  bool
	}{
		{v1alpha1.RolloutComplete, 10*time.Minute - time.Second, true},
		{v1alpha1.RolloutComplete, 10 * time.Minute, false},
		{v1alpha1.RolloutStopped, time.Hour, true},
	} {
		status := &v1alpha1.RolloutStatus{State: test.state, Revision: 2, CompletedRevision: 1}
		if got := rollout.AdvanceStability(status, wasReady(""), start.Add(test.after)); (got.Stability != nil) != test.kept || !got.Ready {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}

func TestTheStartOfAFirstPodIsNoRelapse(t *testing.T) {
	got := rollout.ObserveStability(wasReady(v1alpha1.ReasonNotReady), rollout.StabilityObservation{Time: start.Add(time.Hour), WasScaledToZero: true}).Stability
	if got.Ready || got.ReadySeconds != 0 || got.Relapses != 0 {
		t.Errorf("got %+v", got)
	}
}
