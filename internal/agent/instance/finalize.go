package instance

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/concurrent/retry"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/plane"
)

// finalize deletes the remote instance of a deleted local one, and removes the finalizer once it is gone. It needs no binding.
func (p *pass) finalize(ctx context.Context) error {
	if asksToKeep(p.local) {
		return p.leave(ctx)
	}
	// Deleting a definition deletes its objects, which is how the agent or an API is removed. Nobody has asked for their data then.
	if ending, err := p.isEnding(ctx, api.Definitions, p.Resource.GroupResource().String()); err != nil {
		return err
	} else if ending || p.IsGone {
		return p.leave(ctx)
	}
	if err := p.recordCascade(ctx); err != nil {
		return err
	}
	if p.Workspace == nil {
		return p.Problem
	}
	if err := p.readRemote(ctx); err != nil {
		return err
	}
	if !p.ownsRemote() || p.isHeld() {
		return p.removeFinalizer(ctx)
	}
	err := p.deleteRemote(ctx)
	if err != nil && !isOutdated(err) {
		p.refreshCopies(ctx)
	}
	return err
}

// refreshCopies serves those who still use an instance whose deletion is refused.
func (p *pass) refreshCopies(ctx context.Context) {
	if _, err := p.bindingFor(p.local.GetNamespace()); err == nil && p.hasFinalizer() && p.ownsRemote() && p.remote.GetDeletionTimestamp() == nil {
		_ = p.copyDown(ctx) // the status reports the refusal, for which the pass is repeated
	}
}

// leave ends a deletion whatever the workspace answers. The remote instance keeps its marks if a few attempts to release it fail.
func (p *pass) leave(ctx context.Context) error {
	if p.Workspace != nil {
		_ = retry.OnError(retry.DefaultBackoff, func(error) bool { return ctx.Err() == nil }, func() error {
			if err := p.readRemote(ctx); err != nil || !p.ownsRemote() {
				return err
			}
			return p.release(ctx)
		})
	}
	return p.removeFinalizer(ctx)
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
	here, err := p.ownOrigin(ctx)
	if err != nil {
		return err
	}
	marks := map[string]*string{api.AnnotationClusterUID: nil, api.AnnotationObjectUID: nil, api.AnnotationHash: nil, api.AnnotationOrigin: new(string(here))}
	if _, err := patch(ctx, p.remotes(), p.remote, metadataPatch{Annotations: marks}); err != nil && !isRejection(err) && !apierrors.IsForbidden(err) {
		return err
	}
	return p.removeFinalizer(ctx)
}

// deleteRemote leaves the finalizer, unless the remote instance is gone at once. Its end is an event, which leads to another pass.
func (p *pass) deleteRemote(ctx context.Context) error {
	if err := p.pushMetadata(ctx); err != nil {
		return err
	}
	if err := p.requestDeletion(ctx); err != nil && !plane.IsGone(err) {
		return p.refused(ctx, err)
	}
	if err := p.readRemote(ctx); err != nil {
		return err
	}
	if p.ownsRemote() {
		return p.resumeWithNamespace(ctx)
	}
	return p.removeFinalizer(ctx)
}

// requestDeletion does nothing if the workspace knows of the deletion, and of a wish to keep the children.
func (p *pass) requestDeletion(ctx context.Context) error {
	policy, hasBegun := p.cascade(), p.remote.GetDeletionTimestamp() != nil
	if hasBegun && (policy != metav1.DeletePropagationOrphan || p.remote.GetAnnotations()[krop.AnnotationOrphanChildren] != "") {
		return nil
	}
	facts := deletion.Facts{Cause: deletion.CauseRequested, Protected: !hasBegun && (krop.IsProtected(p.local) || krop.IsProtected(p.remote))}
	if deletion.Decide(facts).Verdict == deletion.Reject {
		return api.Problemf(api.ReasonDeletionRejected, "%s", protectedMessage)
	}
	return deletion.Run(facts, func() error {
		return p.remotes().Delete(ctx, p.remoteKey.Name, metav1.DeleteOptions{
			Preconditions: metav1.NewUIDPreconditions(string(p.remote.GetUID())), PropagationPolicy: &policy,
		})
	})
}

// refused leaves an instance in the workspace if it would keep its namespace from ending. It waits for users that go with the namespace.
func (p *pass) refused(ctx context.Context, answer error) error {
	if !api.IsProblem(answer) && !isRejection(answer) {
		return answer
	}
	if !apierrors.HasStatusCause(answer, krop.CauseTypeCanWait) || apierrors.HasStatusCause(answer, wire.CauseTypeUserStays) {
		if ending, err := p.isEnding(ctx, api.Namespaces, p.local.GetNamespace()); err != nil {
			return err
		} else if ending {
			return p.release(ctx)
		}
	}
	return api.ProblemOf(answer, api.ReasonDeletionRejected)
}

// resumeWithNamespace ends the pause of a deleted remote instance if its namespace ends, as krop does in a workspace.
func (p *pass) resumeWithNamespace(ctx context.Context) error {
	key := krop.PausedBy(p.remote)
	if key == "" {
		return nil
	}
	if ending, err := p.isEnding(ctx, api.Namespaces, p.local.GetNamespace()); !ending {
		return err
	}
	// The result is not observed, so that its event leads to a pass for the next annotation that pauses.
	_, err := patch(ctx, p.remotes(), p.remote, metadataPatch{Annotations: map[string]*string{key: nil}})
	return err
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
