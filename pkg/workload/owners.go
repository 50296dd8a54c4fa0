package workload

import (
	"context"
	"regexp"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/plane"
)

const (
	// maxOwners ends a circle of references. An operator's Deployment takes three steps.
	maxOwners = 6
	// deploymentRevision is the same on a Deployment and on its newest ReplicaSet.
	deploymentRevision = "deployment.kubernetes.io/revision"
)

// ownerKind matches apiVersion/kind. API servers hardly check them in a reference, and they become the path of a request.
var ownerKind = regexp.MustCompile(`^([a-z0-9][a-z0-9.-]*/)?[a-z][a-z0-9-]*/[A-Za-z][A-Za-z0-9-]*$`)

// link is an object in a chain of owners.
type link struct {
	kind       schema.GroupKind
	uid        types.UID
	controller *metav1.OwnerReference
	// revision names the template of a Deployment, a ReplicaSet, a StatefulSet or its Pod.
	revision string
	// isComplete is set for a Job that has succeeded, and for a CronJob's that has failed: the next run takes its place.
	isComplete bool
}

func linkOf(object *unstructured.Unstructured) link {
	l := link{kind: object.GroupVersionKind().GroupKind(), uid: object.GetUID(), controller: metav1.GetControllerOf(object)}
	switch l.kind {
	case workloads.Deployment, workloads.ReplicaSet:
		l.revision = object.GetAnnotations()[deploymentRevision]
	case workloads.Job:
		_, hasSucceeded, _ := unstructured.NestedString(object.Object, "status", "completionTime")
		isRun := l.controller != nil && l.controller.Kind == workloads.CronJob.Kind
		l.isComplete = hasSucceeded || (isRun && hasFailed(object))
	case workloads.StatefulSet:
		l.revision, _, _ = unstructured.NestedString(object.Object, "status", "updateRevision")
	}
	return l
}

func hasFailed(job *unstructured.Unstructured) bool {
	for _, c := range conditionsOf(job) {
		if c.Type == string(batchv1.JobFailed) && c.Status == corev1.ConditionTrue {
			return true
		}
	}
	return false
}

func linkOfPod(pod *corev1.Pod) link {
	return link{kind: workloads.Pod, uid: pod.UID, controller: metav1.GetControllerOf(pod), revision: pod.Labels[appsv1.StatefulSetRevisionLabel]}
}

// chain leads from a Pod to a child.
type chain []link

// isSuperseded says whether other Pods do the Pod's work, so that its failure explains nothing.
func (c chain) isSuperseded() bool {
	return c.isOutdatedFor(workloads.Deployment) || slices.ContainsFunc(c, func(owner link) bool { return owner.isComplete })
}

// isOutdatedFor says whether an owner of this kind has a newer template than the Pod was made from.
func (c chain) isOutdatedFor(kind schema.GroupKind) bool {
	for i, owner := range c[1:] {
		if owner.kind == kind && owner.revision != "" && owner.revision != c[i].revision {
			return true
		}
	}
	return false
}

// owners reads the objects between Pods and children, with one list for each kind that occurs. Not safe for concurrent use.
type owners struct {
	scope
	byKind map[schema.GroupKind]map[types.UID]link
}

func ownersAround(child Child) *owners {
	return &owners{child.scope(), map[schema.GroupKind]map[types.UID]link{}}
}

// chain is nil unless the child controls the Pod.
func (o *owners) chain(ctx context.Context, at Reader, pod link, child Child) (chain, error) {
	found := chain{pod}
	if pod.uid == child.uid {
		return found, nil
	}
	for next := pod.controller; next != nil && len(found) <= maxOwners; {
		if next.UID == child.uid {
			return append(found, child.link), nil
		}
		kind := schema.FromAPIVersionAndKind(next.APIVersion, next.Kind)
		if kind.GroupKind() == child.kind || !MayHavePods(kind.GroupKind()) || !ownerKind.MatchString(next.APIVersion+"/"+next.Kind) {
			break
		}
		all, err := o.ofKind(ctx, at, kind)
		if err != nil {
			return nil, err
		}
		owner := all[next.UID]
		found, next = append(found, owner), owner.controller
	}
	return nil, nil
}

// ofKind has nothing for a kind that can't be listed: the namespace may have the Pods of any operator.
func (o *owners) ofKind(ctx context.Context, at Reader, kind schema.GroupVersionKind) (map[types.UID]link, error) {
	if all, listed := o.byKind[kind.GroupKind()]; listed {
		return all, nil
	}
	all := map[types.UID]link{}
	resource, _ := meta.UnsafeGuessKindToResource(kind) // a wrong guess finds nothing
	err := o.each(ctx, at, resource, func(object *unstructured.Unstructured) error {
		all[object.GetUID()] = linkOf(object)
		return nil
	})
	isNeeded := kind.GroupKind() == workloads.ReplicaSet && !o.selector.Empty()
	if err != nil && (isNeeded || plane.IsTransient(err) || ctx.Err() != nil) {
		return nil, err
	}
	o.byKind[kind.GroupKind()] = all
	return all, nil
}
