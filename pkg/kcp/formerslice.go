package kcp

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
)

// An upgraded kcp still stores the kinds that it has renamed, but runs no controller for them. A slice of such a former kind routes
// requests for as long as kcp's cache server has its copy, and leaks nothing. No change of it reaches the shards.

var errFormerSliceGone = errors.New("the endpoint slice from before kcp's upgrade is gone")

// cachedResourceFinalizer is the one that kcp v0.32 puts on its cached resources.
const cachedResourceFinalizer = "cache.kcp.io/cachedresource"

// isFormer says that another version of kcp has the kind.
func (v version) isFormer(kind sliceKind) bool { return kind.isBorrowed() && kind != v.slices }

// keepFormerSlice returns it if it has an address.
func (p *publication) keepFormerSlice(ctx context.Context, kind sliceKind) (*unstructured.Unstructured, error) {
	p.slices = kind
	slice, err := p.dynamic.Resource(kind.resource).Get(ctx, p.export.Name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil, errFormerSliceGone
	}
	if err != nil {
		return nil, explained(err, p.cluster, "get", kind.resource.GroupResource())
	}
	if len(statusOf(slice).Endpoints) == 0 {
		return nil, errFormerSliceGone
	}
	return slice, nil
}

// releaseFormerCachedResource removes the finalizer of a controller that no longer runs, which would block the deletion of the workspace.
func (p *publication) releaseFormerCachedResource(ctx context.Context) error {
	former := versions[len(versions)-1].cached
	if former == p.on.cached {
		return nil
	}
	found, err := p.dynamic.Resource(former).Get(ctx, cachedResourceName, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	if err != nil {
		return explained(err, p.cluster, "get", former.GroupResource())
	}
	at := slices.Index(found.GetFinalizers(), cachedResourceFinalizer)
	if at < 0 {
		return nil
	}
	path := fmt.Sprintf("/metadata/finalizers/%d", at)
	patch := fmt.Appendf(nil, `[{"op":"test","path":%q,"value":%q},{"op":"remove","path":%[1]q}]`, path, cachedResourceFinalizer)
	options := metav1.PatchOptions{FieldManager: fieldManager, DryRun: p.dryRun}
	_, err = p.dynamic.Resource(former).Patch(ctx, cachedResourceName, types.JSONPatchType, patch, options)
	return explained(err, p.cluster, "patch", former.GroupResource())
}
