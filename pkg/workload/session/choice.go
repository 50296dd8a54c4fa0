package session

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/workload/exposed"
)

const (
	// defaultContainer is the annotation by which a Pod tells kubectl where to run commands.
	defaultContainer = "kubectl.kubernetes.io/default-container"
	// maxNamed keeps a message short.
	maxNamed = 10
)

// choose finds the session's Pod and container.
func (s *podSession) choose(ctx context.Context) (err error) {
	if s.found, err = s.finder.Find(ctx, s.request.query()); err != nil {
		return err
	}
	if err := s.found.CheckOneResource(); err != nil {
		return err
	}
	pods, err := s.finder.Pods(ctx, s.found)
	if err != nil {
		return err
	}
	if s.request.isExec() {
		s.pod, s.container, err = s.request.chooseContainer(pods)
		return err
	}
	ready, err := s.request.among(pods, "ready", func(pod exposed.Pod) bool { return isRunning(pod) && pod.IsHealthy() })
	if err == nil {
		s.pod = ready[0]
	}
	return err
}

func isRunning(pod exposed.Pod) bool {
	return pod.Status.Phase == corev1.PodRunning && pod.DeletionTimestamp == nil
}

// among returns at least one usable Pod that is asked for. Ready ones come first, and then the name decides, so that all connections of
// a client reach the same Pod.
func (r Request) among(pods []exposed.Pod, state string, isUsable func(exposed.Pod) bool) ([]exposed.Pod, error) {
	pods = slices.DeleteFunc(pods, func(pod exposed.Pod) bool { return !isUsable(pod) })
	if len(pods) == 0 {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("no Pod is %s: krop why says what the instance waits for", state))
	}
	slices.SortFunc(pods, func(a, b exposed.Pod) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.Name, b.Name)) })
	if r.Pod == "" {
		return pods, nil
	}
	var names []string
	for i, pod := range pods {
		if pod.Name == r.Pod {
			return pods[i : i+1], nil
		}
		names = append(names, pod.Name)
	}
	return nil, apierrors.NewBadRequest(fmt.Sprintf("there is no %s Pod %q: choose one of %s", state, r.Pod, list(names)))
}

func rank(pod exposed.Pod) int {
	if pod.IsHealthy() {
		return 0
	}
	return 1
}

// chooseContainer also takes a Pod that is not ready, or still runs an init container: a shell can show why.
func (r Request) chooseContainer(pods []exposed.Pod) (exposed.Pod, string, error) {
	pods, err := r.among(pods, "running", func(pod exposed.Pod) bool { return pod.DeletionTimestamp == nil && len(runningIn(pod)) > 0 })
	if err != nil {
		return exposed.Pod{}, "", err
	}
	for _, pod := range pods {
		if name := r.containerIn(pod); slices.Contains(runningIn(pod), name) {
			return pod, name, nil
		}
	}
	return exposed.Pod{}, "", apierrors.NewBadRequest(fmt.Sprintf("there is no running container %q: choose one of %s", r.containerIn(pods[0]), list(runningIn(pods[0]))))
}

// containerIn chooses as kubectl does.
func (r Request) containerIn(pod exposed.Pod) string {
	name := cmp.Or(r.Container, pod.Annotations[defaultContainer])
	if name == "" && len(pod.Spec.Containers) > 0 {
		return pod.Spec.Containers[0].Name
	}
	return name
}

func runningIn(pod exposed.Pod) (names []string) {
	for _, status := range pod.Containers() {
		if status.State.Running != nil {
			names = append(names, status.Name)
		}
	}
	return names
}

func list(names []string) string { return strings.Join(names[:min(len(names), maxNamed)], ", ") }
