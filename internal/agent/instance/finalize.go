package instance

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/internal/agent/api/v1alpha1"
	"go.opendefense.cloud/krop/internal/deletion"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// finalize deletes the remote instance of a deleted local one, and removes the finalizer once it is gone. It needs no binding.
func (p *pass) finalize(ctx context.Context) error {
	// Deleting a definition deletes its objects, which is how the agent or an API is removed. Nobody has asked for their data then.
	keep, err := p.isEnding(ctx, api.Definitions, p.Resource.GroupResource().String())
	if err != nil {
		return err
	}
	keep = keep || asksToKeep(p.local)
	switch {
	case p.Workspace == nil && keep:
		return p.setFinalizer(ctx, false)
	case p.Workspace == nil:
		return p.Problem
	}
	if err := p.readRemote(ctx); err != nil {
		return err
	}
	if !p.ownsRemote() {
		return p.setFinalizer(ctx, false)
	}
	if keep {
		return p.release(ctx)
	}
	return p.deleteRemote(ctx)
}

// asksToKeep takes every policy but Delete as Orphan, so that a typing error deletes nothing.
func asksToKeep(local metav1.Object) bool {
	for _, key := range []string{api.AnnotationDeletionPolicy, api.AnnotationKubeBindDeletionPolicy} {
		if policy := local.GetAnnotations()[key]; policy != "" && policy != string(krop.DeletionDelete) {
			return true
		}
	}
	return false
}

// isEnding reads whether a cluster-scoped object of the cluster is being deleted.
func (p *pass) isEnding(ctx context.Context, resource schema.GroupVersionResource, name string) (bool, error) {
	if name == "" {
		return false, nil
	}
	object, err := p.Objects.Resource(resource).Get(ctx, name, metav1.GetOptions{})
	return err == nil && object.GetDeletionTimestamp() != nil, err
}

// release lets the local instance go, and takes the marks off the remote one, so that a binding can adopt it again.
func (p *pass) release(ctx context.Context) error {
	marks := map[string]*string{api.AnnotationClusterUID: nil, api.AnnotationObjectUID: nil, api.AnnotationHash: nil}
	if _, err := patch(ctx, p.remotes(), p.remote, metadataPatch{Annotations: marks}); err != nil && !isRejection(err) && !apierrors.IsForbidden(err) {
		return err
	}
	return p.setFinalizer(ctx, false)
}

// deleteRemote leaves the finalizer, unless the remote instance is gone at once. Its end is an event, which leads to another pass.
func (p *pass) deleteRemote(ctx context.Context) error {
	if err := p.pushMetadata(ctx); err != nil {
		return err
	}
	if p.remote.GetDeletionTimestamp() != nil {
		return nil
	}
	protected := krop.IsProtected(p.local) || krop.IsProtected(p.remote)
	if protected { // it would keep its namespace from ending
		if ending, err := p.isEnding(ctx, api.Namespaces, p.local.GetNamespace()); err != nil {
			return err
		} else if ending {
			return p.release(ctx)
		}
		return api.Problemf(api.ReasonDeletionRejected, "%s", protectedMessage)
	}
	err := deletion.Run(deletion.Facts{Cause: deletion.CauseRequested, Protected: protected}, func() error {
		return p.remotes().Delete(ctx, p.remoteKey.Name, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(p.remote.GetUID()))})
	})
	if isRejection(err) {
		return api.Problemf(api.ReasonDeletionRejected, "%v", err)
	}
	if err != nil && !plane.IsGone(err) {
		return err
	}
	if err := p.readRemote(ctx); err != nil || p.ownsRemote() {
		return err
	}
	return p.setFinalizer(ctx, false)
}

const protectedMessage = "it can't be deleted: the annotation " + krop.AnnotationProtected + " protects it"

// pushMetadata sends labels and annotations without the spec, which may be rejected. A data policy or a protection that was set just
// before the deletion counts, and the end of a pause lets it continue.
func (p *pass) pushMetadata(ctx context.Context) error {
	desired := p.desired()
	if p.isCurrent = hashOf(desired) == hashOf(p.remote); p.isCurrent {
		return nil
	}
	desired.SetGroupVersionKind(p.remote.GroupVersionKind())
	unstructured.RemoveNestedField(desired.Object, "spec")
	if spec, has := p.remote.Object["spec"]; has {
		desired.Object["spec"] = spec
	}
	return p.apply(ctx, desired)
}
