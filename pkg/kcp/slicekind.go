package kcp

import (
	apisv1alpha1 "github.com/kcp-dev/sdk/apis/apis/v1alpha1"
	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// sliceKind is a kind of endpoint slices. A shard knows the custom kinds of its own workspaces only, so krop borrows a built-in one.
type sliceKind struct {
	resource schema.GroupVersionResource
	kind     string
}

var (
	// cachedSlices is the kind on kcp v0.32. Later versions have renamed it, and take what is behind it for shared, read-only data.
	cachedSlices = sliceKind{cacheGroup.WithResource("cachedresourceendpointslices"), "CachedResourceEndpointSlice"}
	// apiExportSlices is the kind after v0.32, whose shards look for it in the wrong version of its group.
	apiExportSlices = sliceKind{apisv1alpha1.SchemeGroupVersion.WithResource("apiexportendpointslices"), "APIExportEndpointSlice"}
	// ownSlices is krop's kind. In krop's workspace, one of them stores the address that krop bootstrap was given.
	ownSlices = sliceKind{endpointSlices, endpointSliceKind.Kind}

	// allSliceKinds includes those that only exports of earlier releases refer to.
	allSliceKinds = []sliceKind{
		cachedSlices, apiExportSlices, ownSlices,
		{cacheGroup.WithResource("clustercachedresourceendpointslices"), "ClusterCachedResourceEndpointSlice"},
	}
)

// nameFor is the name of an export's slice. kcp creates an APIExportEndpointSlice under the export's own name, for the provider's
// controllers. An export that referred to that one would send its requests in a circle.
func (k sliceKind) nameFor(export string) string {
	if k == apiExportSlices {
		return export + ".krop-route"
	}
	return export
}

// sliceKindOf is the kind that an export refers to. It is empty if there is no export, or if krop doesn't write that kind.
func sliceKindOf(export *apisv1alpha2.APIExport) sliceKind {
	if export == nil || len(export.Spec.Resources) == 0 || isStored(export.Spec.Resources[0]) {
		return sliceKind{}
	}
	for _, kind := range allSliceKinds {
		if kind.kind == export.Spec.Resources[0].Storage.Virtual.Reference.Kind {
			return kind
		}
	}
	return sliceKind{}
}
