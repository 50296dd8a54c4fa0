package rollout_test

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
)

// movesSlowly begins a rollout in one step, and moves one of its instances every five minutes. Each is not ready at first.
func movesSlowly(size, moved int, areReady bool) *fleet {
	f := newFleet(size)
	f.settings.Steps, f.newest = []intstr.IntOrString{intstr.FromString("100%")}, 2
	f.count()
	for i := range moved {
		if i > 0 && areReady {
			f.instances[i-1].Health = rollout.Ready
		}
		f.instances[i].Health, f.now = rollout.NotReady, f.now.Add(5*time.Minute)
		before := &v1alpha1.PreviousRevision{Revision: 1, Ready: true, Until: &metav1.Time{Time: f.now}}
		f.instances[i].Composition = v1alpha1.Composition{GraphRevision: 2, Previous: before}
		f.count()
	}
	return f
}

func (f *fleet) count() {
	f.state = rollout.Next(f.state, rollout.Situation{Settings: &f.settings, Newest: f.newest, Instances: f.instances, Now: f.now})
}

func TestTheTimeToMoveManyInstancesStopsNoRollout(t *testing.T) {
	f := movesSlowly(10, 10, true)
	f.expect(t, v1alpha1.RolloutProgressing, "waiting for 1 of 10")
	f.instances[9].Health = rollout.Ready
	f.count()
	f.expect(t, v1alpha1.RolloutComplete, "all instances have revision 2")
}

func TestAnInstanceThatIsNotReadyInTimeStopsAStepThatIsUnderWay(t *testing.T) {
	movesSlowly(10, 2, false).expect(t, v1alpha1.RolloutProgressing, "waiting for 10 of 10")
	movesSlowly(10, 3, false).expect(t, v1alpha1.RolloutStopped, "i0 was ready, and is not ready 10m0s after")
}

func TestTheLastInstanceOfALongStepHasNoMoreTimeThanTheFirst(t *testing.T) {
	f := movesSlowly(10, 10, true)
	f.now = f.now.Add(10*time.Minute - time.Second)
	f.count()
	f.expect(t, v1alpha1.RolloutProgressing, "")
	f.now = f.now.Add(time.Second)
	f.count()
	f.expect(t, v1alpha1.RolloutStopped, "i9 was ready")
}

func TestABriefOutageLateInALongStepStopsNothing(t *testing.T) {
	f := movesSlowly(10, 9, true)
	f.instances[8].Health = rollout.Ready
	f.instances[9].Composition.Rejected = &v1alpha1.RejectedRevision{Revision: 2, Message: "no answer", Temporary: true}
	f.count()
	f.expect(t, v1alpha1.RolloutProgressing, "no answer")
	f.now = f.now.Add(10 * time.Minute)
	f.count()
	f.expect(t, v1alpha1.RolloutStopped, "when this outage is over")
}
