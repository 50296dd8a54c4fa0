package podlog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload"
	"go.opendefense.cloud/krop/pkg/workload/release"
)

// These bound the calls of one request. Each child takes a few, and each container two.
const (
	maxChildren   = 10
	maxPods       = 5
	maxContainers = 20
)

// exposedChildren returns the rows that are asked for. NodeOf knows no externalRef, so an object that is only read never counts.
func (t *tail) exposedChildren(ctx context.Context) ([]v1alpha1.ComposedResource, error) {
	offered := exposedIDs(t.Newest)
	ids := offered.Intersection(exposedIDs(t.Program))
	switch {
	case len(offered) == 0:
		return nil, badRequest("the provider exposes no logs of this API: ask for expose: [logs] in its blueprint")
	case len(ids) == 0:
		return nil, badRequest(fmt.Sprintf("this instance has revision %d, and needs revision %d for logs. "+
			"If it is pinned or paused, remove that annotation. Otherwise ask the provider about the rollout", t.Program.Revision, t.Newest.Revision))
	case ids.Has(t.Resource):
		ids = sets.New(t.Resource)
	case t.Resource != "":
		return nil, badRequest(fmt.Sprintf("no resource %q exposes logs: choose one of %s", t.Resource, strings.Join(sets.List(ids), ", ")))
	}
	var rows []v1alpha1.ComposedResource
	for _, row := range t.inventory.Resources {
		exists := row.UID != "" && row.State != v1alpha1.StateOrphaned
		if exists && ids.Has(row.ID) && row.Target == v1alpha1.TargetHost && t.Program.NodeOf(row.ID, row.Key().GroupResource) != nil {
			rows = append(rows, row)
		}
	}
	rows = healthyLast(rows, func(row v1alpha1.ComposedResource) bool { return row.State == v1alpha1.StateReady })
	return atMost(ctx, rows, maxChildren, "children"), nil
}

func exposedIDs(program *engine.Program) sets.Set[string] {
	ids := sets.New[string]()
	for i := range program.Nodes {
		if node := &program.Nodes[i]; node.ExposesLogs {
			ids.Insert(string(node.ID))
		}
	}
	return ids
}

func (t *tail) podsOf(ctx context.Context, children []v1alpha1.ComposedResource) ([]*corev1.Pod, error) {
	var pods []*corev1.Pod
	whyNone := "no Pods were found for the resources that expose logs: krop why says what the instance waits for"
	for _, row := range children {
		child, _, err := t.host.Find(ctx, plane.Object{GVR: row.GVR(), Kind: row.Kind, Namespace: row.Namespace, Name: row.Name})
		if plane.IsGone(err) || err == nil && !t.owns(row, child) {
			continue
		}
		if err != nil {
			return nil, forConsumer(err)
		}
		if fate.IsBorrowed(child) {
			whyNone = fmt.Sprintf("resource %q was adopted on the shared host, and shows no logs until the host's administrator annotates it with %s=%s",
				row.ID, v1alpha1.AnnotationAdoptableBy, t.Key.Export)
			continue
		}
		controlled, err := t.controlledBy(ctx, row, child)
		if errors.Is(err, release.ErrElsewhere) || errors.Is(err, release.ErrForeign) {
			whyNone = fmt.Sprintf("resource %q shows no logs: %v", row.ID, err)
			continue
		}
		if err != nil {
			return nil, forConsumer(err)
		}
		pods = append(pods, controlled...)
	}
	if len(pods) == 0 {
		return nil, badRequest(whyNone)
	}
	return healthyLast(pods, isHealthy), nil
}

// controlledBy returns the Pods of a child, or those of its workloads if it is a release.
func (t *tail) controlledBy(ctx context.Context, row v1alpha1.ComposedResource, child *unstructured.Unstructured) (pods []*corev1.Pod, _ error) {
	if _, isRelease := release.Of(t.Key, row.Key(), child); !isRelease { // an operator may control Pods without a workload
		return workload.Pods(ctx, t.host, child)
	}
	workloads, err := workload.Behind(ctx, t.host, t.Key, workload.Live{Key: row.Key(), Object: child}, release.Workloads...)
	if err != nil {
		return nil, err
	}
	workloads = healthyLast(workloads, func(each *unstructured.Unstructured) bool {
		return readiness.Of(readiness.Input{Object: each}).CountsAsReady()
	})
	for _, each := range atMost(ctx, workloads, maxChildren, "workloads") {
		controlled, err := workload.Pods(ctx, t.host, each)
		if err != nil {
			return nil, err
		}
		pods = append(pods, controlled...)
	}
	return pods, nil
}

// owns is stricter than the composer. On the shared host, a blueprint can adopt the Pod of another tenant's workload by naming its
// controller, so a child that is controlled from outside the instance does not count there.
func (t *tail) owns(row v1alpha1.ComposedResource, child *unstructured.Unstructured) bool {
	if child.GetUID() != row.UID || !engine.OwnedBy(child, t.Instance.GetUID(), t.Key.Cluster) {
		return false
	}
	controller := metav1.GetControllerOf(child)
	return controller == nil || t.inventory.Host != "" || slices.ContainsFunc(t.inventory.Resources, func(other v1alpha1.ComposedResource) bool {
		return other.UID == controller.UID && t.Program.NodeOf(other.ID, other.Key().GroupResource) != nil
	})
}

func isHealthy(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// healthyLast keeps a limit from cutting off what has failed.
func healthyLast[T any](items []T, isHealthy func(T) bool) []T {
	var first, last []T
	for _, item := range items {
		if isHealthy(item) {
			last = append(last, item)
		} else {
			first = append(first, item)
		}
	}
	return append(first, last...)
}

// container has one log.
type container struct {
	pod  *corev1.Pod
	name string
}

// String is the name in kubectl's prefix.
func (c container) String() string { return "pod/" + c.pod.Name + "/" + c.name }

// containersOf returns those that are asked for and have a log. Ephemeral containers never count: the host's staff debug in them.
func (t *tail) containersOf(ctx context.Context, pods []*corev1.Pod) ([]container, error) {
	var byPod [][]container
	names := sets.New[string]()
	for _, pod := range pods {
		var found []container
		for _, status := range slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses) {
			if len(validation.IsDNS1123Subdomain(pod.Name))+len(validation.IsDNS1123Label(status.Name)) > 0 {
				continue // names reach terminals, and a provider's Host can send any
			}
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
	return atMost(ctx, slices.Concat(atMost(ctx, byPod, maxPods, "Pods")...), maxContainers, "containers"), nil
}

// hasLog also holds for a container that waits for its restart: the kubelet then answers with its last run.
func (t *tail) hasLog(status corev1.ContainerStatus) bool {
	return status.LastTerminationState.Terminated != nil || !t.Previous && (status.State.Running != nil || status.State.Terminated != nil)
}

func (t *tail) noContainer(names []string) error {
	switch {
	case t.Container != "" && len(names) > 0 && !slices.Contains(names, t.Container):
		return badRequest(fmt.Sprintf("there is no container %q: choose one of %s", t.Container, strings.Join(names[:min(len(names), maxContainers)], ", ")))
	case t.Previous:
		return badRequest("there is no previous log: no selected container has restarted")
	default:
		return badRequest("no selected container has started yet: krop why says what the instance waits for")
	}
}
