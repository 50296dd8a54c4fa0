package instance

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/cache"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
)

// Namespaces says whether a namespace of a consumer's workspace can take new instances.
type Namespaces interface {
	// Check fails with a Status if the namespace does not exist, is terminating, or can't be read. If the consumer has not
	// accepted the claim to read it, plane.DeniedBy recognises the error.
	Check(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, namespace string) error
	// IsEnding says whether an instance's namespace is being deleted. It is false if it is absent or can't be read, and for instances
	// that are in no namespace.
	IsEnding(ctx context.Context, instance v1alpha1.InstanceKey) bool
	// Forget says that what was known of the namespace may have changed.
	Forget(export v1alpha1.ExportKey, consumer logicalcluster.Name, namespace string)
}

var namespaceResource = schema.GroupVersionResource{Version: "v1", Resource: "namespaces"}

const (
	// namespaceMemory is how long a namespace is taken to exist without asking again, which saves each create two round trips
	// within kcp. When kcp deletes a namespace, it first deletes the instances in it: then the replica that is asked forgets the
	// namespace at once.
	namespaceMemory = 2 * time.Second
	// maxNamespaces bounds the memory, at some 200 bytes each.
	maxNamespaces = 4096
)

// PlaneNamespaces reads namespaces through the consumer's plane, for which every blueprint of a
// namespaced kind claims namespaces, and remembers for a moment which ones can take instances. Safe for concurrent use.
type PlaneNamespaces struct {
	planes  plane.Planes
	good    *cache.LRUExpireCache
	reading *sharedReads[types.UID]
}

var _ Namespaces = &PlaneNamespaces{}

// NewPlaneNamespaces remembers nothing yet.
func NewPlaneNamespaces(planes plane.Planes) *PlaneNamespaces {
	return &PlaneNamespaces{planes: planes, good: cache.NewLRUExpireCache(maxNamespaces), reading: &sharedReads[types.UID]{}}
}

// Check implements Namespaces.
func (n *PlaneNamespaces) Check(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, name string) error {
	_, err := n.UID(ctx, v1alpha1.InstanceKey{Export: export, Cluster: consumer, Namespace: name})
	return err
}

// UID identifies the namespace of an instance. It fails as Check does.
func (n *PlaneNamespaces) UID(ctx context.Context, instance v1alpha1.InstanceKey) (types.UID, error) {
	key := v1alpha1.InstanceKey{Export: instance.Export, Cluster: instance.Cluster, Name: instance.Namespace}
	return n.reading.do(ctx, key, unreadNamespace(key.Name), func(ctx context.Context) (types.UID, error) {
		if uid, ok := n.good.Get(key); ok {
			return uid.(types.UID), nil
		}
		uid, err := n.check(ctx, key.Export, key.Cluster, key.Name)
		if err == nil {
			n.good.Add(key, uid, namespaceMemory)
		}
		return uid, err
	})
}

func unreadNamespace(name string) string {
	return fmt.Sprintf("namespace %q can't be read in the consumer's workspace now", name)
}

// Forget implements Namespaces.
func (n *PlaneNamespaces) Forget(export v1alpha1.ExportKey, consumer logicalcluster.Name, name string) {
	key := v1alpha1.InstanceKey{Export: export, Cluster: consumer, Name: name}
	n.good.Remove(key)
	n.reading.forget(key)
}

// IsEnding implements Namespaces.
func (n *PlaneNamespaces) IsEnding(ctx context.Context, instance v1alpha1.InstanceKey) bool {
	if instance.Namespace == "" {
		return false
	}
	_, err := n.check(ctx, instance.Export, instance.Cluster, instance.Namespace)
	return apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause)
}

// absenceDelay is how long krop waits before it asks again for a namespace that doesn't exist: one that was just created may not
// be known everywhere yet.
const absenceDelay = 300 * time.Millisecond

func (n *PlaneNamespaces) check(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, name string) (types.UID, error) {
	unseen := unreadNamespace(name)
	at, err := n.planes.For(ctx, v1alpha1.TargetConsumer, export, consumer)
	if err != nil {
		return "", registry.Unavailable(unseen, err)
	}
	namespace, err := readNamespace(ctx, at, name)
	switch {
	case isAbsence(err, name):
		return "", apierrors.NewNotFound(namespaceResource.GroupResource(), name)
	case errors.Is(err, plane.ErrIncomplete):
		return "", hiddenNamespace(name, err)
	case errors.Is(err, kcp.ErrShardDenies):
		return "", registry.TryAgain(unseen + ": " + err.Error())
	case apierrors.IsNotFound(err), apierrors.IsInternalError(err), apierrors.IsTimeout(err), plane.TimedOut(err): // 500 for an export that is new to kcp
		klog.FromContext(ctx).V(2).Info("namespaces aren't served yet", "export", export.String(), "cluster", consumer, "err", err)
		return "", registry.TryAgain(unseen)
	case err != nil:
		return "", registry.Unavailable(unseen, err)
	case namespace.GetDeletionTimestamp() != nil:
		return "", terminating(namespaceResource.GroupResource(), name, name)
	}
	return namespace.GetUID(), nil
}

// hiddenNamespace tells the client to try again if the read says that this may help.
func hiddenNamespace(name string, incomplete error) error {
	message := fmt.Sprintf("namespace %q doesn't exist or is hidden from krop: the APIBinding's claim on namespaces is not applied yet, or has a selector", name)
	if _, isPending := apierrors.SuggestsClientDelay(incomplete); isPending {
		return registry.TryAgain(message)
	}
	return apierrors.NewServiceUnavailable(message)
}

// readNamespace asks again if the first answer is that the namespace doesn't exist. Only Find proves that: kcp hides namespaces
// until it has applied the claim on them.
func readNamespace(ctx context.Context, at plane.Plane, name string) (*unstructured.Unstructured, error) {
	namespace, err := at.Get(ctx, plane.Object{GVR: namespaceResource, Name: name})
	if !isAbsence(err, name) {
		return namespace, err
	}
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case <-time.After(absenceDelay):
		namespace, _, err = at.Find(ctx, plane.Object{GVR: namespaceResource, Kind: "Namespace", Name: name})
		return namespace, err
	}
}

// isAbsence says whether a NotFound is about this namespace. Any other may only mean that the virtual workspace doesn't serve the
// consumer yet, since the binding or the export is new.
func isAbsence(err error, name string) bool {
	var answer apierrors.APIStatus
	if !plane.IsGone(err) || !errors.As(err, &answer) {
		return false
	}
	about := answer.Status().Details
	return about != nil && about.Name == name && about.Kind == namespaceResource.Resource && about.Group == namespaceResource.Group
}

// checkNamespace rejects a new instance that its namespace can't take.
func (w *write) checkNamespace(ctx context.Context) error {
	err := w.config.Namespaces.Check(ctx, w.key.Export, w.key.Cluster, w.key.Namespace)
	if apierrors.HasStatusCause(err, corev1.NamespaceTerminatingCause) {
		return terminating(w.DefaultQualifiedResource, w.key.Name, w.key.Namespace)
	}
	// The consumer has agreed, and a binding of v1alpha1 has no better way to say so.
	if claimscope.BlamesWildcard(err) {
		addWarnings(ctx, "krop can't read namespaces, so it has not checked this one: "+claimscope.WildcardAdvice)
		return nil
	}
	return err
}

// identifyNamespace notes the namespace's UID in an instance, or rejects one that belongs to an earlier namespace. If the namespace can't
// be read, that is left to the controller.
func (w *write) identifyNamespace(ctx context.Context, instance *unstructured.Unstructured) error {
	if w.key.Namespace == "" || w.config.NamespaceUID == nil || w.request.NamespaceDenied != nil {
		return nil
	}
	present, err := w.config.NamespaceUID(ctx, w.key)
	if err != nil {
		return nil
	}
	if err := deletion.CheckNamespace(instance, deletion.NamespaceOf(instance), present); err != nil {
		taken := apierrors.NewAlreadyExists(w.DefaultQualifiedResource, w.key.Name) // tools answer the reason Conflict by deleting the instance
		taken.ErrStatus.Message += ": " + err.Error()
		return taken
	}
	return deletion.SetNamespace(instance, present)
}

// terminating rejects an object as kube-apiserver does, with the cause that namespace controllers look for.
func terminating(resource schema.GroupResource, name, namespace string) error {
	rejection := apierrors.NewForbidden(resource, name,
		fmt.Errorf("unable to create new content in namespace %s because it is being terminated", namespace))
	rejection.ErrStatus.Details.Causes = append(rejection.ErrStatus.Details.Causes, metav1.StatusCause{
		Type: corev1.NamespaceTerminatingCause, Field: "metadata.namespace",
		Message: fmt.Sprintf("namespace %s is being terminated", namespace),
	})
	return rejection
}
