package kcp

import (
	"context"
	"fmt"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
)

// Earlier releases have created a cached resource in providers' workspaces, for slices of krop's own kind. kcp can't finalize it once the
// CRD of that kind is gone, and it deletes a workspace's objects in any order. So it must not outlive the last of those slices, whose
// export's finalizer keeps krop's rights in a workspace that is being deleted.

// sliceCache is that cached resource.
type sliceCache struct{ *exportWriter }

func (w *exportWriter) sliceCache() sliceCache { return sliceCache{w} }

// deleteIfUnused deletes it if krop has created it, and no export needs it.
func (c sliceCache) deleteIfUnused(ctx context.Context) (err error) {
	c.on, err = c.version(ctx)
	if err != nil {
		return err
	}
	if c.on.cached != v032.cached { // an upgraded kcp runs no controller for the kind that it has renamed
		if err := c.releaseFinalizer(ctx, v032.cached); err != nil {
			return err
		}
	}
	cached := c.dynamic.Resource(c.on.cached)
	found, err := cached.Get(ctx, cachedResourceName, metav1.GetOptions{})
	if err != nil || !isAppliedByKrop(found) {
		return unlessAbsentOrDenied(err)
	}
	isEnding, err := c.isEnding(ctx)
	if err != nil {
		return unlessAbsentOrDenied(err)
	}
	if !isEnding {
		others, err := c.dynamic.Resource(endpointSlices).List(ctx, metav1.ListOptions{Limit: 1})
		if err != nil || len(others.Items) > 0 {
			return unlessAbsentOrDenied(err)
		}
	}
	err = cached.Delete(ctx, cachedResourceName, metav1.DeleteOptions{Preconditions: metav1.NewUIDPreconditions(string(found.GetUID()))})
	if err != nil {
		return unlessAbsentOrDenied(err)
	}
	err = wait.PollUntilContextTimeout(ctx, bootstrapPoll, slicePatience, true, func(ctx context.Context) (bool, error) {
		present, err := cached.Get(ctx, cachedResourceName, metav1.GetOptions{})
		return err != nil || present.GetUID() != found.GetUID(), unlessAbsentOrDenied(err)
	})
	switch {
	case !wait.Interrupted(err):
		return err
	case isEnding:
		return c.releaseFinalizer(ctx, c.on.cached)
	default:
		return nil // the CRD stays, so kcp can finish later
	}
}

func isAppliedByKrop(object *unstructured.Unstructured) bool {
	return slices.ContainsFunc(object.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == fieldManager })
}

// unlessAbsentOrDenied drops the errors of a workspace that is not set up for krop's kind of slices.
func unlessAbsentOrDenied(err error) error {
	if apierrors.IsNotFound(err) || isDeniedByShard(err) {
		return nil
	}
	return err
}

// releaseFinalizer removes kcp's finalizer, which would block the deletion of the workspace.
func (w *workspace) releaseFinalizer(ctx context.Context, resource schema.GroupVersionResource) error {
	found, err := w.dynamic.Resource(resource).Get(ctx, cachedResourceName, metav1.GetOptions{})
	if err != nil {
		return unlessAbsentOrDenied(err)
	}
	finalizer := resource.Group + "/" + strings.ToLower(found.GetKind())
	at := slices.Index(found.GetFinalizers(), finalizer)
	if at < 0 {
		return nil
	}
	path := fmt.Sprintf("/metadata/finalizers/%d", at)
	patch := fmt.Appendf(nil, `[{"op":"test","path":%q,"value":%q},{"op":"remove","path":%[1]q}]`, path, finalizer)
	options := metav1.PatchOptions{FieldManager: fieldManager}
	_, err = w.dynamic.Resource(resource).Patch(ctx, cachedResourceName, types.JSONPatchType, patch, options)
	return unlessAbsentOrDenied(err)
}
