package kcp

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// An export sees the objects of a consumer's workspace by labels, which kcp puts on one object after the other once a claim
// is accepted, and takes off once it isn't. Meanwhile kcp answers reads as if objects without the label didn't exist. This
// file is the only place that knows: to others, such a read fails with plane.ErrIncomplete.

// completeReads is a consumer's workspace in which reads return all objects, or fail. kcp may hide objects from krop while a claim
// is not accepted or not synced.
type completeReads struct {
	plane.Plane
	bindings *AcceptedClaims
	export   v1alpha1.ExportKey
	consumer logicalcluster.Name
}

// Complete implements plane.Consumers.
func (b *AcceptedClaims) Complete(workspace plane.Plane, export v1alpha1.ExportKey, consumer logicalcluster.Name) plane.Plane {
	told := &toldDenials{workspace: workspace, bindings: b, export: export, consumer: consumer}
	return &completeReads{Plane: told, bindings: b, export: export, consumer: consumer}
}

// Find implements plane.Plane.
func (c *completeReads) Find(ctx context.Context, object plane.Object) (live *unstructured.Unstructured, at plane.Object, err error) {
	err = c.untilComplete(ctx, object.GVR.GroupResource(), func() (err error) {
		live, at, err = c.find(ctx, object)
		return err
	})
	return live, at, err
}

// find is one attempt. If kcp doesn't find the object, a dry run of creating it tells whether it exists: kcp then looks up
// the name without filtering by labels. If the dry run fails for any other reason, that proves nothing, and the binding has to
// show that kcp hides nothing. That is usual for kinds with required fields, since the dry run has only a name.
func (c *completeReads) find(ctx context.Context, object plane.Object) (live *unstructured.Unstructured, at plane.Object, err error) {
	live, at, err = c.Plane.Find(ctx, object)
	if !plane.IsGone(err) {
		return live, at, err
	}
	probe := &unstructured.Unstructured{}
	probe.SetGroupVersionKind(at.GVR.GroupVersion().WithKind(at.Kind))
	probe.SetNamespace(at.Namespace)
	probe.SetName(at.Name)
	_, refusal := c.Plane.Create(ctx, at.GVR, probe, plane.WriteOptions{FieldManager: fieldManager, DryRun: true})
	_, denied := plane.DeniedBy(refusal)
	switch {
	case refusal == nil, isNamespaceGoing(refusal):
		return nil, at, err
	case apierrors.IsInvalid(refusal) && c.bindings.servesIn(c.consumer, at.GVR.GroupResource()):
		return nil, at, err // unlike other servers, krop looks up the name before it validates
	case apierrors.IsAlreadyExists(refusal):
		live, err = c.findHidden(ctx, at)
		return live, at, err
	case denied && at.GVR.GroupResource() != namespaceResource:
		return nil, at, plane.ErrIncomplete
	case plane.IsNotServed(refusal):
		return nil, at, refusal
	}
	live, err = c.getWhileSynced(ctx, at)
	return live, at, err
}

// namespaceResource is claimed with the verb get only, unless the blueprint creates namespaces.
var namespaceResource = corev1.Resource("namespaces")

// isNamespaceGoing says whether a create was rejected because its namespace is gone or being deleted. kcp deletes all objects in
// it, also hidden ones.
func isNamespaceGoing(refusal error) bool {
	var status apierrors.APIStatus
	return apierrors.HasStatusCause(refusal, corev1.NamespaceTerminatingCause) ||
		plane.IsGone(refusal) && errors.As(refusal, &status) && status.Status().Details.Kind == namespaceResource.Resource
}

// getWhileSynced is a Get whose NotFound is a proof.
func (c *completeReads) getWhileSynced(ctx context.Context, object plane.Object) (live *unstructured.Unstructured, err error) {
	isProof := shows
	if object.GVR.GroupResource() == namespaceResource {
		isProof = showsWithoutSelector // unlike a child, it isn't krop that gives it the labels of a selector
	}
	return c.getWhile(ctx, object, isProof)
}

func (c *completeReads) getWhile(ctx context.Context, object plane.Object, isProof visibility) (live *unstructured.Unstructured, err error) {
	failure := c.whileSynced(ctx, object.GVR.GroupResource(), isProof, func() error {
		if live, err = c.Get(ctx, object); plane.IsGone(err) {
			return nil
		}
		return err
	})
	if failure != nil {
		return nil, failure
	}
	return live, err
}

// List implements plane.Plane.
func (c *completeReads) List(ctx context.Context, gvr schema.GroupVersionResource, namespace string, options plane.ListOptions) (found []*unstructured.Unstructured, err error) {
	if options.TrustsWatch && c.isShownByWatch(gvr.GroupResource()) {
		return c.Plane.List(ctx, gvr, namespace, options)
	}
	err = c.untilComplete(ctx, gvr.GroupResource(), func() error {
		return c.whileSynced(ctx, gvr.GroupResource(), shows, func() (err error) {
			found, err = c.Plane.List(ctx, gvr, namespace, options)
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return found, nil
}

// isShownByWatch is what whileSynced proves, as far as the watch of bindings knows.
func (c *completeReads) isShownByWatch(resource schema.GroupResource) bool {
	return c.hasWatchedBinding(func(binding *ConsumerBinding) bool {
		return binding.hasSynced(resource) && !binding.hasUnconfirmed(resource)
	})
}

func (c *completeReads) hasWatchedBinding(matches func(*ConsumerBinding) bool) bool {
	tracked, err := c.bindings.of(c.export)
	if err != nil {
		return false
	}
	c.bindings.mu.RLock()
	defer c.bindings.mu.RUnlock()
	for _, binding := range tracked.clusters[c.consumer] {
		if matches(binding) {
			return true
		}
	}
	return false
}

func (b *ConsumerBinding) hasSynced(resource schema.GroupResource) bool {
	return slices.ContainsFunc(b.accepted, func(claim acceptedClaim) bool { return claim.synced && claim.GroupResource() == resource })
}

func (b *ConsumerBinding) hasUnconfirmed(resource schema.GroupResource) bool {
	return slices.ContainsFunc(b.unconfirmed, func(claim apisv1alpha2.PermissionClaim) bool {
		return claim.Group == resource.Group && claim.Resource == resource.Resource
	})
}

// visibility says whether a binding shows its export the objects of a resource.
type visibility func(*apisv1alpha2.APIBinding, schema.GroupResource) bool

// whileSynced makes a read. The read is complete if the binding says, before and after it, that the claim is synced, and if the
// binding hasn't changed in between.
func (c *completeReads) whileSynced(ctx context.Context, resource schema.GroupResource, isVisible visibility, read func() error) error {
	before, err := c.syncedBy(ctx, resource, isVisible)
	if err != nil && !errors.Is(err, errWatchBehind) {
		return err
	}
	if err := read(); err != nil {
		return err // also of what isn't claimed, or not accepted, which kcp says better
	}
	after, err := c.syncedBy(ctx, resource, isVisible)
	if err == nil && (before == "" || before != after) {
		return plane.ErrIncomplete
	}
	return err
}

// maxBindings bounds the bindings to one export that are read of a workspace. kcp completes one of them.
const maxBindings = 100

// syncedBy is the binding, in its present generation, by which the export sees all objects of a resource; empty if it may not. It
// is read from kcp: what the watch has seen may be older than a list.
func (c *completeReads) syncedBy(ctx context.Context, resource schema.GroupResource, isVisible visibility) (string, error) {
	selector, err := labels.Parse(bindingsSelector(c.export))
	if err != nil {
		return "", err
	}
	list, err := c.Plane.List(ctx, Bound(), "", plane.ListOptions{Labels: selector, Limit: maxBindings})
	if err != nil {
		return "", fmt.Errorf("reading the binding to %s: %w", c.export, err)
	}
	var behind error
	for _, object := range list {
		binding, err := v1alpha1.Decode[apisv1alpha2.APIBinding](object)
		if err != nil {
			return "", fmt.Errorf("reading the binding to %s: %w", c.export, err)
		}
		if isVisible(binding, resource) && c.bindings.isConfirmed(c.export, binding, resource) {
			return fmt.Sprintf("%s/%d", binding.UID, binding.Generation), nil
		}
		if c.bindings.isBehind(c.export, binding) {
			behind = errWatchBehind
		}
	}
	return "", behind
}

// shows says whether kcp says that the binding's export sees all objects of the resource.
func shows(binding *apisv1alpha2.APIBinding, resource schema.GroupResource) bool {
	for _, bound := range binding.Status.BoundResources {
		if bound.Group == resource.Group && bound.Resource == resource.Resource {
			return true
		}
	}
	claimed := false
	for _, claim := range binding.Spec.PermissionClaims {
		if claim.State != apisv1alpha2.ClaimAccepted || claim.Group != resource.Group || claim.Resource != resource.Resource {
			continue
		}
		claimed = true
		if isSynced(binding, claim) {
			return true
		}
	}
	return !claimed && resource == apiBindings // an export's own are shown without a claim
}

// showsWithoutSelector is shows, unless the consumer has accepted the claim for some objects only.
func showsWithoutSelector(binding *apisv1alpha2.APIBinding, resource schema.GroupResource) bool {
	return showsWith(binding, resource, func(selector apisv1alpha2.PermissionClaimSelector) bool { return selector.MatchAll })
}

// isSynced says whether kcp has labelled all objects of a claim that is accepted.
func isSynced(binding *apisv1alpha2.APIBinding, accepted apisv1alpha2.AcceptablePermissionClaim) bool {
	return slices.ContainsFunc(binding.Status.AppliedPermissionClaims, func(applied apisv1alpha2.ScopedPermissionClaim) bool {
		return sameScope(accepted.ScopedPermissionClaim, applied)
	})
}

// isAccepted says whether the binding accepts what kcp has applied.
func isAccepted(binding *apisv1alpha2.APIBinding, applied apisv1alpha2.ScopedPermissionClaim) bool {
	return slices.ContainsFunc(binding.Spec.PermissionClaims, func(claim apisv1alpha2.AcceptablePermissionClaim) bool {
		return claim.State == apisv1alpha2.ClaimAccepted && sameScope(claim.ScopedPermissionClaim, applied)
	})
}

// sameScope says whether two claims are for the same objects, whatever may be done with them.
func sameScope(one, other apisv1alpha2.ScopedPermissionClaim) bool {
	return one.EqualGRI(other.PermissionClaim) && equality.Semantic.DeepEqual(one.Selector, other.Selector)
}

// unconfirmedClaims are claims that the binding reports as synced although kcp may still hide objects. This happens if the
// workspace rejects a claim and accepts it again before kcp has removed all labels. kcp then finds nothing to do, and objects
// without the label stay hidden. The binding's status doesn't say to which generation it belongs.
//
// So after such a change, a claim is unconfirmed until kcp reports, once, that it is not applied. before is the binding as it was
// last seen.
func unconfirmedClaims(from *apisv1alpha2.APIBinding, before *ConsumerBinding) []apisv1alpha2.PermissionClaim {
	var unconfirmed []apisv1alpha2.PermissionClaim
	for _, applied := range from.Status.AppliedPermissionClaims {
		if !isAccepted(from, applied) || before != nil && slices.ContainsFunc(before.unconfirmed, applied.EqualGRI) {
			unconfirmed = append(unconfirmed, applied.PermissionClaim)
		}
	}
	return unconfirmed
}

// isConfirmed says whether the watch has seen the binding as it is now, and no unconfirmed claim on the resource. krop check has
// no watch, and goes by the binding alone.
func (b *AcceptedClaims) isConfirmed(export v1alpha1.ExportKey, binding *apisv1alpha2.APIBinding, resource schema.GroupResource) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked, ok := b.exports[export]
	if !ok {
		return true
	}
	seen := tracked.clusters[logicalcluster.From(binding)][binding.Name]
	return seen != nil && seen.resourceVersion == binding.ResourceVersion && !seen.hasUnconfirmed(resource)
}

// isBehind says whether the watch has yet to see the binding as it is now.
func (b *AcceptedClaims) isBehind(export v1alpha1.ExportKey, binding *apisv1alpha2.APIBinding) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked, ok := b.exports[export]
	if !ok {
		return false
	}
	seen := tracked.clusters[logicalcluster.From(binding)][binding.Name]
	return seen == nil || seen.resourceVersion != binding.ResourceVersion
}

// servesIn says whether krop itself serves a resource in a workspace.
func (b *AcceptedClaims) servesIn(cluster logicalcluster.Name, resource schema.GroupResource) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	for export, tracked := range b.exports {
		if export.Name == resource.String() && isPublished(export) && tracked.bound(cluster) {
			return true
		}
	}
	return false
}
