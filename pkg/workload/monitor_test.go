package workload

import (
	"errors"
	"strconv"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/plane"
)

// scene has a monitor, and an instance with a StatefulSet that is not ready. Its time is simulated.
type scene struct {
	*cluster
	monitor *Monitor
	child   *unstructured.Unstructured
	isGone  atomic.Bool
	passes  atomic.Int32
}

var shop = v1alpha1.InstanceKey{Name: "shop"}

func (s *scene) Reconciles(v1alpha1.InstanceKey) bool { return !s.isGone.Load() }

func (s *scene) CausesChanged(v1alpha1.InstanceKey) { s.passes.Add(1) }

func inScene(t *testing.T, test func(*scene)) {
	synctest.Test(t, func(t *testing.T) {
		s := &scene{cluster: &cluster{t: t}}
		s.monitor, s.child = NewMonitor(s), s.put("StatefulSet", "server", nil, "replicas: 1")
		t.Cleanup(s.monitor.Wait)
		s.track(shop, s.child, false)
		test(s)
	})
}

func (s *scene) track(key v1alpha1.InstanceKey, object *unstructured.Unstructured, hasCause bool) {
	child, _ := ChildOf(object)
	child.HasCause = hasCause
	s.monitor.Track(s.t.Context(), Instance{Key: key, Planes: s.cluster, Children: []Child{child}})
}

// want checks the reason after a pause and a check, and how many passes were asked for meanwhile.
func (s *scene) want(pause time.Duration, reason string, passes int32) {
	s.t.Helper()
	time.Sleep(pause + time.Second)
	if got, asked := s.monitor.Causes(shop)[VersionOf(s.child)], s.passes.Swap(0); got.Reason != reason || asked != passes {
		s.t.Errorf("got %+v after %d passes, want %q after %d", got, asked, reason, passes)
	}
}

func TestACauseAppearsChangesAndVanishesWithOnePassEach(t *testing.T) {
	inScene(t, func(s *scene) {
		s.want(time.Hour, "", 0)
		if calls := s.takeCalls(); calls > 140 {
			t.Errorf("%d calls in an hour", calls)
		}
		s.put("Pod", "b", s.child, crashed)
		s.want(maxPause, v1alpha1.ReasonCrashing, 1)
		s.put("Pod", "a", s.child, killed)
		for _, status := range []string{backsOff, restarted(0), crashed} {
			s.put("Pod", "b", s.child, status)
			s.want(maxPause, v1alpha1.ReasonCrashing, 0)
		}
		s.put("Pod", "b", s.child, "")
		s.want(maxPause, v1alpha1.ReasonOutOfMemory, 1)
		s.put("Pod", "a", s.child, "")
		s.want(maxPause, "", 1)
	})
}

func TestAChangedChildLosesItsCauseAndIsCheckedSoon(t *testing.T) {
	inScene(t, func(s *scene) {
		s.put("Pod", "a", s.child, crashed)
		s.want(time.Hour, v1alpha1.ReasonCrashing, 1)
		s.child = s.child.DeepCopy()
		s.child.SetResourceVersion("2")
		s.child.SetAnnotations(map[string]string{v1alpha1.AnnotationDesiredHash: "second"})
		if s.track(shop, s.child, false); len(s.monitor.Causes(shop)) > 0 {
			t.Error("the cause has stayed")
		}
		s.want(firstPause, v1alpha1.ReasonCrashing, 1)
	})
}

func TestACauseOutlastsAnOutageButNotTheRightOnPods(t *testing.T) {
	inScene(t, func(s *scene) {
		s.put("Pod", "a", s.child, crashed)
		s.want(firstPause, v1alpha1.ReasonCrashing, 1)
		s.fail(plane.ErrNotReachable)
		s.want(time.Hour, v1alpha1.ReasonCrashing, 0)
		s.fail(apierrors.NewForbidden(workloads.Pods.GroupResource(), "", errors.New("no")))
		s.want(time.Hour, "", 1)
		s.fail(nil)
		s.want(maxPause, v1alpha1.ReasonCrashing, 1)
	})
}

func TestACauseFromBeforeARestartIsTakenBack(t *testing.T) {
	inScene(t, func(s *scene) {
		s.track(shop, s.child, true)
		s.want(time.Hour, "", 1)
	})
}

func TestReadyAndDeletedInstancesCostNoCall(t *testing.T) {
	for name, end := range map[string]func(*scene){
		"ready":   func(s *scene) { s.monitor.Track(s.t.Context(), Instance{Key: shop}) },
		"deleted": func(s *scene) { s.isGone.Store(true) },
	} {
		inScene(t, func(s *scene) {
			time.Sleep(firstPause / 2)
			end(s)
			if s.monitor.Wait(); s.takeCalls() > 0 || len(s.monitor.instances) > 0 {
				t.Errorf("a %s instance was polled, or is still tracked", name)
			}
		})
	}
}

func TestCustomResourcesShareAListAndNoCause(t *testing.T) {
	inScene(t, func(s *scene) {
		s.child = s.put("Server", "server", nil, "")
		s.track(shop, s.child, false)
		for i := range 10 {
			name := "other-" + strconv.Itoa(i)
			other := s.put("Server", name, nil, "")
			s.put("Pod", name+"-0", s.put("StatefulSet", name+"-set", other, ""), crashed)
			s.track(v1alpha1.InstanceKey{Name: name}, other, false)
		}
		s.want(firstPause, "", 10)
		if calls := s.takeCalls(); calls != 3 {
			t.Errorf("%d calls, want one each for Pods, StatefulSets and events", calls)
		}
	})
}
