package podlog

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/workload/exposed"
)

// These bound the calls of one request. Each container takes two.
const (
	maxPods       = 5
	maxContainers = 20
)

// container has one log.
type container struct {
	pod  exposed.Pod
	name string
}

// String is the name in kubectl's prefix.
func (c container) String() string { return "pod/" + c.pod.Name + "/" + c.name }

// prefixOf begins each line of a container. There is none if it is the only one.
func (t *tail) prefixOf(from container) string {
	if len(t.containers) == 1 {
		return ""
	}
	return "[" + from.String() + "] "
}

// queryFor asks the host for the log of a container.
func (t *tail) queryFor(from container) url.Values {
	options := t.LogOptions
	options.Resource, options.Container = "", from.name
	return options.Query()
}

// containersOf returns those that are asked for and have a log.
func (t *tail) containersOf(ctx context.Context, pods []exposed.Pod) ([]container, error) {
	var byPod [][]container
	names := sets.New[string]()
	for _, pod := range pods {
		var found []container
		for _, status := range pod.Containers() {
			names.Insert(status.Name)
			if (t.Container == "" || t.Container == status.Name) && t.hasLog(status) {
				found = append(found, container{pod, status.Name})
			}
		}
		if len(found) > 0 {
			byPod = append(byPod, found)
		}
	}
	if len(byPod) == 0 {
		return nil, t.noContainer(sets.List(names))
	}
	return exposed.AtMost(ctx, slices.Concat(exposed.AtMost(ctx, byPod, maxPods, "Pods")...), maxContainers, "containers"), nil
}

// hasLog also holds for a container that waits for its restart: the kubelet then answers with its last run.
func (t *tail) hasLog(status corev1.ContainerStatus) bool {
	return status.LastTerminationState.Terminated != nil || (!t.Previous && (status.State.Running != nil || status.State.Terminated != nil))
}

func (t *tail) noContainer(names []string) error {
	switch {
	case t.Container != "" && len(names) > 0 && !slices.Contains(names, t.Container):
		return apierrors.NewBadRequest(fmt.Sprintf("there is no container %q: choose one of %s", t.Container, strings.Join(names[:min(len(names), maxContainers)], ", ")))
	case t.Previous:
		return apierrors.NewBadRequest("there is no previous log: no selected container has restarted")
	default:
		return apierrors.NewBadRequest("no selected container has started yet: krop why says what the instance waits for")
	}
}
