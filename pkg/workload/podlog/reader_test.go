package podlog

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// scene is an instance whose children are Pods, on a host whose failures can be forced. test/offerings has the real one.
type scene struct {
	plane.Plane
	pods     map[string]*corev1.Pod
	log      func(ctx context.Context, pod string) (string, error)
	request  Request
	warnings string
}

func newScene(t *testing.T, pods, containers int) *scene {
	s := &scene{pods: map[string]*corev1.Pod{}, log: func(_ context.Context, pod string) (string, error) { return "of " + pod, nil }}
	var inventory v1alpha1.Composition
	for i := range pods {
		name := fmt.Sprint("p", i)
		pod := &corev1.Pod{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "Pod"}, Status: corev1.PodStatus{Phase: corev1.PodSucceeded}}
		pod.Namespace, pod.Name, pod.UID = "default", name, types.UID(name)
		pod.Labels = map[string]string{v1alpha1.LabelInstanceUID: "instance", v1alpha1.LabelConsumerCluster: "consumer"}
		for j := range containers {
			pod.Status.ContainerStatuses = append(pod.Status.ContainerStatuses,
				corev1.ContainerStatus{Name: fmt.Sprint("c", j), State: corev1.ContainerState{Terminated: &corev1.ContainerStateTerminated{}}})
		}
		s.pods[name] = pod
		inventory.Resources = append(inventory.Resources, v1alpha1.ComposedResource{
			ID: "work", Target: v1alpha1.TargetHost, APIVersion: "v1", Kind: "Pod", Resource: "pods", Namespace: pod.Namespace, Name: name, UID: pod.UID,
		})
	}
	instance := &unstructured.Unstructured{}
	instance.SetUID("instance")
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&inventory)
	if err := errors.Join(err, unstructured.SetNestedMap(instance.Object, fields, "status", "composition")); err != nil {
		t.Fatal(err)
	}
	program := &engine.Program{Nodes: []engine.Node{{ID: "work", GVR: corev1.SchemeGroupVersion.WithResource("pods"), ExposesLogs: true}}}
	s.request = Request{
		LogOptions: wire.LogOptions{TailLines: wire.MaxLogLines}, Key: v1alpha1.InstanceKey{Cluster: "consumer"}, Instance: instance, Program: program, Newest: program,
	}
	return s
}

func (s *scene) For(context.Context, v1alpha1.Target, v1alpha1.ExportKey, logicalcluster.Name) (plane.Plane, error) {
	return s, nil
}

func (s *scene) Get(_ context.Context, pod plane.Object) (*unstructured.Unstructured, error) {
	fields, err := runtime.DefaultUnstructuredConverter.ToUnstructured(s.pods[pod.Name])
	return &unstructured.Unstructured{Object: fields}, err
}

func (s *scene) Find(ctx context.Context, pod plane.Object) (*unstructured.Unstructured, plane.Object, error) {
	found, err := s.Get(ctx, pod)
	return found, pod, err
}

func (s *scene) Log(ctx context.Context, pod plane.Object, _ url.Values, limit int64) ([]byte, error) {
	text, err := s.log(ctx, pod.Name)
	return []byte(text[:min(len(text), int(limit))]), err
}

func (s *scene) AddWarning(_, text string) { s.warnings += text + "\n" }

func (s *scene) tail(t *testing.T) (string, error) {
	return NewReader(s).Tail(warning.WithWarningRecorder(t.Context(), s), s.request)
}

func (s *scene) OnHost(v1alpha1.HostKey) plane.Planes { return s }

func TestOnlyTheInstancesOwnContainersAreRead(t *testing.T) {
	for name, change := range map[string]func(*scene, *corev1.Pod){
		"a copy of the child":     func(_ *scene, pod *corev1.Pod) { pod.UID = "other" },
		"another instance's":      func(_ *scene, pod *corev1.Pod) { pod.Labels[v1alpha1.LabelInstanceUID] = "other" },
		"an externalRef":          func(s *scene, _ *corev1.Pod) { s.request.Program.Nodes[0].External = true },
		"exposed only later":      func(s *scene, _ *corev1.Pod) { s.request.Program = &engine.Program{} },
		"a name that is no label": func(_ *scene, pod *corev1.Pod) { pod.Status.ContainerStatuses[0].Name = "\x1b" },
		"not started":             func(_ *scene, pod *corev1.Pod) { pod.Status.ContainerStatuses[0].State.Terminated = nil },
		"adopted from a controller": func(_ *scene, pod *corev1.Pod) {
			pod.OwnerReferences = []metav1.OwnerReference{{UID: "other", Controller: new(true)}}
		},
		"adopted without consent": func(_ *scene, pod *corev1.Pod) {
			v1alpha1.Annotate(pod, v1alpha1.AnnotationBorrowed, "true")
		},
		"ephemeral": func(_ *scene, pod *corev1.Pod) {
			pod.Status = corev1.PodStatus{EphemeralContainerStatuses: pod.Status.ContainerStatuses}
		},
		"replaced during the read": func(s *scene, pod *corev1.Pod) {
			s.log = func(context.Context, string) (string, error) { pod.UID = "other"; return "foreign", nil }
		},
	} {
		s := newScene(t, 1, 1)
		if text, err := s.tail(t); text != "of p0\n" {
			t.Fatalf("got %q, %v", text, err)
		}
		change(s, s.pods["p0"])
		if text, err := s.tail(t); text != "" || !apierrors.IsBadRequest(err) {
			t.Errorf("%s: got %q, %v", name, text, err)
		}
	}
}

func TestLimitsKeepFailedPodsAndTheNewestLines(t *testing.T) {
	s := newScene(t, maxChildren+1, 5)
	s.pods["p9"].Status.Phase = corev1.PodFailed
	s.log = func(context.Context, string) (string, error) {
		return strings.Repeat("\x00 old\n", wire.MaxLogLines) + "newest\n", nil
	}
	text, err := s.tail(t)
	if err != nil || len(text) > wire.MaxLogBytes || strings.Count(text, "newest") != maxContainers || !strings.HasPrefix(text, "[pod/p9/c0] ") {
		t.Errorf("got %d bytes that begin with %.40q, %v", len(text), text, err)
	}
	for _, want := range []string{"10 of 11 children", "5 of 10 Pods", "20 of 25 containers", "pod/p9/c0: only the last"} {
		if !strings.Contains(s.warnings, want) {
			t.Errorf("no warning has %q: %s", want, s.warnings)
		}
	}
}

func TestTheBeginningOfAHugeLogDoesNotPassForItsEnd(t *testing.T) {
	s := newScene(t, 1, 1)
	s.log = func(context.Context, string) (string, error) { return strings.Repeat("a\n", maxReadBytes), nil }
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
		s.log = func(context.Context, string) (string, error) { return "", failure }
		if _, err := s.tail(t); err == nil || apierrors.IsNotFound(err) || strings.Contains(err.Error()+s.warnings, "node-7") {
			t.Errorf("%v: got %v, and the warnings %q", failure, err, s.warnings)
		}
	}
}

func TestNodesThatHangCostOnlyTheirLogs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 5, 1)
		s.log = func(ctx context.Context, pod string) (string, error) {
			if pod != "p1" && pod != "p4" {
				<-ctx.Done()
			}
			return "a", ctx.Err()
		}
		if text, err := s.tail(t); text != "[pod/p1/c0] a\n" || strings.Count(s.warnings, "\n") != 4 { // the time is up before p4
			t.Errorf("got %q, %v, and the warnings %q", text, err, s.warnings)
		}
	})
}

func TestABusyWorkspaceLeavesSlotsForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newScene(t, 1, 1)
		reader := NewReader(s)
		for _, busy := range []logicalcluster.Name{"other", "consumer"} {
			for range maxRequests {
				_, _ = reader.acquire(t.Context(), v1alpha1.InstanceKey{Cluster: busy})
			}
			if _, err := reader.Tail(t.Context(), s.request); apierrors.IsTooManyRequests(err) != (busy == "consumer") {
				t.Errorf("%s is busy: got %v", busy, err)
			}
		}
	})
}
