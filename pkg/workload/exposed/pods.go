package exposed

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/transport/channel"
	"go.opendefense.cloud/krop/pkg/workload"
	"go.opendefense.cloud/krop/pkg/workload/release"
)

// maxChildren bounds the calls of one request. Each child takes a few.
const maxChildren = 10

// Live is an exposed child as its host has it.
type Live struct {
	Child
	Object *unstructured.Unstructured
	Host   plane.Plane
}

// Pod is one that an exposed child controls.
type Pod struct {
	*corev1.Pod
	Child Child
	Host  plane.Plane
}

// Address names the Pod for its host.
func (p Pod) Address() plane.Object {
	return plane.Object{GVR: workloads.Pods, Namespace: p.Namespace, Name: p.Name}
}

// ErrReplaced is the error of Pod.Confirm.
var ErrReplaced error = apierrors.NewBadRequest("the Pod or its container may have been replaced: try again")

// ErrNoStreams says that krop lacks the right to a subresource of the Pod, and not that to the Pod itself.
var ErrNoStreams = errors.New("krop may not open this stream")

// Confirm has to follow each call to a subresource of the Pod, before the answer is used. Such a call goes by the name, which another
// tenant's Pod may have taken meanwhile. The error is ErrReplaced, or the host's.
func (p Pod) Confirm(ctx context.Context) error {
	live, err := p.Host.Get(ctx, p.Address())
	if err == nil && live.GetUID() != p.UID {
		return ErrReplaced
	}
	return err
}

// Dial opens a WebSocket to a subresource of the Pod, and confirms the Pod. The error is ErrReplaced, ErrNoStreams, or the host's.
func (p Pod) Dial(ctx context.Context, streams plane.PodStreams, subresource string, query url.Values, protocol string) (*channel.Conn, error) {
	conn, err := streams.Dial(ctx, p.Child.Of.Host(), plane.PodStream{Pod: p.Address(), Subresource: subresource, Query: query, Protocol: protocol})
	if denial, isDenied := plane.DeniedBy(err); isDenied && denial.Resource == p.Address().GVR.GroupResource() {
		return nil, fmt.Errorf("%w: %w", ErrNoStreams, err)
	}
	if err != nil {
		return nil, err
	}
	if err := p.Confirm(ctx); err != nil {
		conn.Abort()
		return nil, err
	}
	return conn, nil
}

// IsHealthy says whether the Pod is ready, or has succeeded.
func (p Pod) IsHealthy() bool {
	return p.Status.Phase == corev1.PodSucceeded || slices.ContainsFunc(p.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
}

// Containers has no ephemeral ones: the host's staff debug in them.
func (p Pod) Containers() []corev1.ContainerStatus {
	return slices.DeleteFunc(slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses), func(status corev1.ContainerStatus) bool {
		return len(validation.IsDNS1123Label(status.Name)) > 0 // names reach terminals, and a provider's Host can send any
	})
}

// Read returns nil if the child is gone, or is not the instance's own any more.
func (f Finder) Read(ctx context.Context, query Query, child Child) (*Live, error) {
	key := child.Of.Key
	host, err := f.Planes.OnHost(child.Of.Host()).For(ctx, v1alpha1.TargetHost, key.Export, key.Cluster)
	if err != nil {
		return nil, query.HostError(err)
	}
	object, _, err := host.Find(ctx, plane.Object{GVR: child.GVR(), Kind: child.Kind, Namespace: child.Namespace, Name: child.Name})
	switch {
	case plane.IsGone(err):
		return nil, nil
	case err != nil:
		return nil, query.HostError(err)
	case !child.is(object):
		return nil, nil
	case fate.IsBorrowed(object):
		return nil, apierrors.NewBadRequest(fmt.Sprintf("resource %q was adopted on the shared host, and shows no %s until the host's administrator annotates it with %s=%s",
			child.Path, query.noun(), v1alpha1.AnnotationAdoptableBy, key.Export))
	}
	return &Live{Child: child, Object: object, Host: host}, nil
}

// is is stricter than the composer. On the shared host, a blueprint can adopt the Pod of another tenant's workload by naming its
// controller, so a child that is controlled from outside the instance does not count there.
func (c Child) is(object *unstructured.Unstructured) bool {
	if object.GetUID() != c.UID || !engine.OwnedBy(object, c.Of.Object.GetUID(), c.Of.Key.Cluster) {
		return false
	}
	controller := metav1.GetControllerOf(object)
	return controller == nil || c.Of.Inventory.Host != "" || slices.ContainsFunc(c.Of.Inventory.Resources, func(other v1alpha1.ComposedResource) bool {
		return other.UID == controller.UID && c.Of.Program.NodeOf(other.ID, other.Key().GroupResource) != nil
	})
}

// FirstChildren returns as many children as one request may read, and warns if there are more. Those that are not ready come first,
// except for a port, which only ready Pods serve.
func (f *Found) FirstChildren(ctx context.Context) []Child {
	children := healthyLast(f.Children, func(child Child) bool { return child.State == v1alpha1.StateReady })
	if f.Exposure == v1alpha1.ExposePortForward {
		slices.Reverse(children)
	}
	return AtMost(ctx, children, maxChildren, "children")
}

// Pods returns at least one Pod of the children. Those that are not healthy come first.
func (f Finder) Pods(ctx context.Context, found *Found) (pods []Pod, _ error) {
	var whyNone error = apierrors.NewBadRequest(fmt.Sprintf("no Pods were found for %s: if the instance is not ready, krop why says what it waits for",
		strings.Join(found.paths(), ", ")))
	for _, child := range found.FirstChildren(ctx) {
		controlled, err := f.podsOf(ctx, found.Query, child)
		if apierrors.IsBadRequest(err) {
			whyNone = err
			continue
		}
		if err != nil {
			return nil, err
		}
		pods = append(pods, controlled...)
	}
	if len(pods) == 0 {
		return nil, whyNone
	}
	return healthyLast(pods, Pod.IsHealthy), nil
}

func (f Finder) podsOf(ctx context.Context, query Query, child Child) (pods []Pod, _ error) {
	live, err := f.Read(ctx, query, child)
	if live == nil {
		return nil, err
	}
	controlled, err := live.controlled(ctx)
	if errors.Is(err, release.ErrElsewhere) || errors.Is(err, release.ErrForeign) {
		return nil, apierrors.NewBadRequest(fmt.Sprintf("resource %q shows no %s: %v", child.Path, query.noun(), err))
	}
	if err != nil {
		return nil, query.HostError(err)
	}
	for _, pod := range controlled {
		if len(validation.IsDNS1123Subdomain(pod.Name)) == 0 { // as for the names of containers
			pods = append(pods, Pod{Pod: pod, Child: child, Host: live.Host})
		}
	}
	return pods, nil
}

// controlled returns the Pods of a child, or those of its workloads if it is a release.
func (l *Live) controlled(ctx context.Context) (pods []*corev1.Pod, _ error) {
	if _, isRelease := release.Of(l.Of.Key, l.Key(), l.Object); !isRelease { // an operator may control Pods without a workload
		return workload.Pods(ctx, l.Host, l.Object)
	}
	installed, err := workload.Behind(ctx, l.Host, l.Of.Key, workload.Live{Key: l.Key(), Object: l.Object}, release.Workloads...)
	if err != nil {
		return nil, err
	}
	installed = healthyLast(installed, func(each *unstructured.Unstructured) bool {
		return readiness.Of(readiness.Input{Object: each}).CountsAsReady()
	})
	for _, each := range AtMost(ctx, installed, maxChildren, "workloads") {
		controlled, err := workload.Pods(ctx, l.Host, each)
		if err != nil {
			return nil, err
		}
		pods = append(pods, controlled...)
	}
	return pods, nil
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

// AtMost returns the first items, and warns if there are more.
func AtMost[T any](ctx context.Context, items []T, limit int, what string) []T {
	if len(items) <= limit {
		return items
	}
	warning.AddWarning(ctx, "", fmt.Sprintf("only %d of %d %s are shown", limit, len(items), what))
	return items[:limit]
}
