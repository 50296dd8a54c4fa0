package podlog

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/test/podscene"
)

// scene is an instance whose children are Pods.
type scene struct {
	*podscene.Scene
	reader *Reader
}

func newScene(t *testing.T, pods, containers int) scene {
	s := podscene.New(t)
	s.ReadLog = func(_ context.Context, pod string) (string, error) { return "of " + pod, nil }
	var names []string
	for i := range containers {
		names = append(names, fmt.Sprint("c", i))
	}
	for i := range pods {
		s.AddPod(s.Root, "work", fmt.Sprint("p", i), names...)
	}
	return scene{s, NewReader(s.Finder(), s)}
}

func (s scene) tail(t *testing.T) (string, error) {
	return s.reader.Tail(warning.WithWarningRecorder(t.Context(), s), s.Root.Key, wire.LogOptions{TailLines: wire.MaxLogLines})
}

func TestOnlyTheInstancesOwnContainersAreRead(t *testing.T) {
	for name, change := range map[string]func(scene, *corev1.Pod){
		"a copy of the child":     func(_ scene, pod *corev1.Pod) { pod.UID = "other" },
		"another instance's":      func(_ scene, pod *corev1.Pod) { pod.Labels[v1alpha1.LabelInstanceUID] = "other" },
		"an externalRef":          func(s scene, _ *corev1.Pod) { s.Root.Program.Nodes[0].External = true },
		"exposed only later":      func(s scene, _ *corev1.Pod) { s.Root.Program = &engine.Program{} },
		"a name that is no label": func(_ scene, pod *corev1.Pod) { pod.Status.ContainerStatuses[0].Name = "\x1b" },
		"not started":             func(_ scene, pod *corev1.Pod) { pod.Status.ContainerStatuses[0].State.Running = nil },
		"adopted from a controller": func(_ scene, pod *corev1.Pod) {
			pod.OwnerReferences = []metav1.OwnerReference{{UID: "other", Controller: new(true)}}
		},
		"adopted without consent": func(_ scene, pod *corev1.Pod) {
			v1alpha1.Annotate(pod, v1alpha1.AnnotationBorrowed, "true")
		},
		"ephemeral": func(_ scene, pod *corev1.Pod) {
			pod.Status = corev1.PodStatus{EphemeralContainerStatuses: pod.Status.ContainerStatuses}
		},
		"replaced during the read": func(s scene, pod *corev1.Pod) {
			s.ReadLog = func(context.Context, string) (string, error) { pod.UID = "other"; return "foreign", nil }
		},
	} {
		s := newScene(t, 1, 1)
		if text, err := s.tail(t); text != "of p0\n" {
			t.Fatalf("got %q, %v", text, err)
		}
		change(s, s.Pods["p0"])
		if text, err := s.tail(t); text != "" || !apierrors.IsBadRequest(err) {
			t.Errorf("%s: got %q, %v", name, text, err)
		}
	}
}

func TestLimitsKeepFailedPodsAndTheNewestLines(t *testing.T) {
	s := newScene(t, 11, 5)
	s.Pods["p9"].Status.Conditions = nil
	s.ReadLog = func(context.Context, string) (string, error) {
		return strings.Repeat("\x00 old\n", wire.MaxLogLines) + "newest\n", nil
	}
	text, err := s.tail(t)
	if err != nil || len(text) > wire.MaxLogBytes || strings.Count(text, "newest") != maxContainers || !strings.HasPrefix(text, "[pod/p9/c0] ") {
		t.Errorf("got %d bytes that begin with %.40q, %v", len(text), text, err)
	}
	for _, want := range []string{"10 of 11 children", "5 of 10 Pods", "20 of 25 containers", "pod/p9/c0: only the last"} {
		if !strings.Contains(s.Warnings, want) {
			t.Errorf("no warning has %q: %s", want, s.Warnings)
		}
	}
}

func TestTheBeginningOfAHugeLogDoesNotPassForItsEnd(t *testing.T) {
	s := newScene(t, 1, 1)
	s.ReadLog = func(context.Context, string) (string, error) { return strings.Repeat("a\n", maxReadBytes), nil }
	if _, err := s.tail(t); !apierrors.IsBadRequest(err) {
		t.Errorf("got %v", err)
	}
}

func TestLastLines(t *testing.T) {
	for _, c := range []struct {
		text, want  string
		count, room int
		isCut       bool
	}{
		{"", "", 9, 9, false},
		{"a\n", "", 0, 9, false},
		{"a\n\nb", ">\n>b\n", 2, 9, false},
		{"a\nb\n", ">a\n>b\n", 9, 6, false},
		{"a\nb\n", ">b\n", 9, 3, true},
		{"äöü\n", ">ü\n", 9, 5, true},
	} {
		if got, isCut := lastLines(c.text, ">", c.count, c.room); got != c.want || isCut != c.isCut {
			t.Errorf("%+v: got %q, %t", c, got, isCut)
		}
	}
}

func TestErrorsHaveNoTextOfTheHost(t *testing.T) {
	private := errors.New("node-7")
	for _, failure := range []error{private, apierrors.NewInternalError(private), apierrors.NewBadRequest("node-7"), apierrors.NewNotFound(corev1.Resource("nodes"), "node-7")} {
		s := newScene(t, 2, 1)
		s.ReadLog = func(context.Context, string) (string, error) { return "", failure }
		if _, err := s.tail(t); err == nil || apierrors.IsNotFound(err) || strings.Contains(err.Error()+s.Warnings, "node-7") {
			t.Errorf("%v: got %v, and the warnings %q", failure, err, s.Warnings)
		}
	}
}

func TestNodesThatHangCostOnlyTheirLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 5, 1)
		s.ReadLog = func(ctx context.Context, pod string) (string, error) {
			if pod != "p1" && pod != "p4" {
				<-ctx.Done()
			}
			return "a", ctx.Err()
		}
		if text, err := s.tail(t); text != "[pod/p1/c0] a\n" || strings.Count(s.Warnings, "\n") != 4 { // the time is up before p4
			t.Errorf("got %q, %v, and the warnings %q", text, err, s.Warnings)
		}
	})
}

func TestABusyWorkspaceLeavesSlotsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1, 1)
		for _, busy := range []logicalcluster.Name{"other", "consumer"} {
			for range maxRequests {
				_, _, _ = s.reader.begin(t.Context(), v1alpha1.InstanceKey{Cluster: busy})
			}
			if _, err := s.tail(t); apierrors.IsTooManyRequests(err) != (busy == "consumer") {
				t.Errorf("%s is busy: got %v", busy, err)
			}
		}
	})
}
