package workload

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// pageSize keeps a page of large Pods below the size that a plane reads at once.
	pageSize = 200
	// maxListedBytes bounds work and memory for one list. It holds 6,000 Pods of 10 KiB.
	maxListedBytes = 64 << 20
)

var errTooMany = fmt.Errorf("they have more than %d MiB", maxListedBytes>>20)

// Reader reads a host. A plane.Plane is one.
type Reader interface {
	Get(ctx context.Context, object plane.Object) (*unstructured.Unstructured, error)
	List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) ([]*unstructured.Unstructured, error)
}

// MayHavePods is true for Pods, Kubernetes' workloads, and custom resources.
func MayHavePods(kind schema.GroupKind) bool {
	return workloads.Is(kind) || fate.IsCustom(kind.Group)
}

// Pods returns the Pods that a child controls in its namespace, the newest first. A Pod is its own. The caller must have checked that
// the child is the instance's. Errors are the host's, and not for consumers.
func Pods(ctx context.Context, at Reader, child *unstructured.Unstructured) ([]*corev1.Pod, error) {
	c, hasPods := ChildOf(child)
	if !hasPods {
		return nil, nil
	}
	var found []*corev1.Pod
	owners := ownersAround(c)
	err := c.eachCandidate(ctx, at, func(pod *corev1.Pod) error {
		chain, err := owners.chain(ctx, at, linkOfPod(pod), c)
		if chain != nil {
			found = append(found, pod)
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	slices.SortFunc(found, func(a, b *corev1.Pod) int {
		return cmp.Or(b.CreationTimestamp.Compare(a.CreationTimestamp.Time), cmp.Compare(a.Name, b.Name))
	})
	return found, nil
}

// IsTooMany says whether a namespace has more objects than krop reads.
func IsTooMany(err error) bool { return errors.Is(err, errTooMany) }

// Child is what it takes to find the Pods of a child. It is much smaller than the object.
type Child struct {
	// HasCause says that the instance's status names a cause for it.
	HasCause bool

	link
	version                          Version
	namespace, name, resourceVersion string
	selector                         labels.Selector
	// rejection is set if the child itself reports that it can't create Pods.
	rejection Cause
	// mayLackPods says that only events would show that.
	mayLackPods bool
}

// ChildOf returns false if the object can't have Pods.
func ChildOf(object *unstructured.Unstructured) (Child, bool) {
	if object.GetNamespace() == "" || object.GetUID() == "" || !MayHavePods(object.GroupVersionKind().GroupKind()) {
		return Child{}, false
	}
	return Child{
		link: linkOf(object), version: VersionOf(object), selector: selectorOf(object), rejection: rejectionOf(object), mayLackPods: mayLackPods(object),
		namespace: object.GetNamespace(), name: object.GetName(), resourceVersion: object.GetResourceVersion(),
	}, true
}

func selectorOf(object *unstructured.Unstructured) labels.Selector {
	selector, err := metav1.LabelSelectorAsSelector(new(workloads.Of(object).Selector()))
	if err != nil {
		return labels.Everything()
	}
	return selector
}

// eachCandidate visits the Pods that may be the child's.
func (c Child) eachCandidate(ctx context.Context, at Reader, visit func(*corev1.Pod) error) error {
	decode := func(object *unstructured.Unstructured) error {
		pod, err := v1alpha1.Decode[corev1.Pod](object)
		if err != nil {
			return fmt.Errorf("decoding Pod %s: %w", object.GetName(), err)
		}
		return visit(pod)
	}
	if c.kind != workloads.Pod {
		return c.scope().each(ctx, at, workloads.Pods, decode)
	}
	object, err := at.Get(ctx, plane.Object{GVR: workloads.Pods, Namespace: c.namespace, Name: c.name})
	if err != nil {
		return fmt.Errorf("reading Pod %s: %w", c.name, err)
	}
	return decode(object)
}

// scope is where a child's Pods and their owners are.
type scope struct {
	namespace string
	selector  labels.Selector
	// fields is a field selector; empty for all objects.
	fields string
}

func (c Child) scope() scope { return scope{namespace: c.namespace, selector: c.selector} }

// each visits the objects of a resource page by page, until the first error.
func (s scope) each(ctx context.Context, at Reader, resource schema.GroupVersionResource, visit func(*unstructured.Unstructured) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	v := &visitor{visit: visit, stop: stop}
	_, err := at.List(ctx, resource, s.namespace, plane.ListOptions{Labels: s.selector, Fields: s.fields, Limit: pageSize, Visit: v.take})
	if err = cmp.Or(v.err, err); err != nil {
		return fmt.Errorf("listing %s: %w", resource.GroupResource(), err)
	}
	return nil
}

// visitor ends a list after the first error, or after too many bytes.
type visitor struct {
	visit func(*unstructured.Unstructured) error
	stop  context.CancelFunc
	bytes int
	err   error
}

func (v *visitor) take(object *unstructured.Unstructured) {
	if v.bytes += engine.JSONSize(object.Object); v.bytes > maxListedBytes {
		v.err = errTooMany
	}
	if v.err == nil {
		v.err = v.visit(object)
	}
	if v.err != nil {
		v.stop()
	}
}
