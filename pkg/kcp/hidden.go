package kcp

import (
	"context"
	"fmt"
	"slices"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Create implements plane.Plane. If the name is taken by an object that kcp doesn't show, that may be the very child that is to be
// created. So it fails with plane.ErrIncomplete, unless a synced selector explains it: then with claimscope.ErrHidden.
func (c *completeReads) Create(ctx context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, options plane.WriteOptions) (created *unstructured.Unstructured, err error) {
	at := plane.Object{GVR: gvr, Namespace: object.GetNamespace(), Name: object.GetName()}
	var refusal error
	isUnseen := func() bool {
		if created, refusal = c.Plane.Create(ctx, gvr, object, options); !apierrors.IsAlreadyExists(refusal) {
			return false
		}
		_, err := c.Get(ctx, at)
		return plane.IsGone(err)
	}
	err = c.untilComplete(ctx, gvr.GroupResource(), func() error {
		if !isUnseen() {
			return refusal
		}
		unsynced := c.whileSynced(ctx, gvr.GroupResource(), showsSelected, func() error {
			if isUnseen() { // again: it may have been deleted or labelled in between
				return nil
			}
			return refusal
		})
		switch {
		case refusal == nil:
			return nil
		case unsynced != nil:
			return unsynced
		default:
			return fmt.Errorf("%w: %w", claimscope.ErrHidden, refusal)
		}
	})
	return created, err
}

// findHidden is for an object that exists, and that kcp has not shown. If the export sees all of the blueprint's own objects, it is none
// of them: the child counts as gone, or else its instance could never be deleted.
func (c *completeReads) findHidden(ctx context.Context, object plane.Object) (*unstructured.Unstructured, error) {
	resource := object.GVR.GroupResource()
	if resource == namespaceResource || c.bindings.servesIn(c.consumer, resource) { // no binding says when krop has labelled its instances
		return nil, plane.ErrIncomplete
	}
	return c.getWhile(ctx, object, showsOwn)
}

// showsSelected says whether kcp has applied a claim with a selector.
func showsSelected(binding *apisv1alpha2.APIBinding, resource schema.GroupResource) bool {
	return showsWith(binding, resource, func(selector apisv1alpha2.PermissionClaimSelector) bool { return !selector.MatchAll })
}

// showsOwn says whether kcp has applied a claim that is limited to the blueprint's own objects.
func showsOwn(binding *apisv1alpha2.APIBinding, resource schema.GroupResource) bool {
	return showsWith(binding, resource, func(selector apisv1alpha2.PermissionClaimSelector) bool {
		return claimscope.IsOwn(selector.LabelSelector)
	})
}

func showsWith(binding *apisv1alpha2.APIBinding, resource schema.GroupResource, fits func(apisv1alpha2.PermissionClaimSelector) bool) bool {
	return slices.ContainsFunc(binding.Spec.PermissionClaims, func(claim apisv1alpha2.AcceptablePermissionClaim) bool {
		return claim.State == apisv1alpha2.ClaimAccepted && claim.Group == resource.Group && claim.Resource == resource.Resource &&
			fits(claim.Selector) && isSynced(binding, claim)
	})
}
