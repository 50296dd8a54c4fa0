package setupcheck

import (
	"slices"
	"strings"
)

const (
	// apiExportSlicesGroup is that of the endpoint slices after kcp v0.32.
	apiExportSlicesGroup = "apis.kcp.io"
	// routeGuard is the cached resource that krop creates beside those.
	routeGuard = "krop-routes"
	// laterSlicesWarning follows the name of a provider's workspace.
	laterSlicesWarning = " lacks krop's rights on APIExportEndpointSlices, which kcp needs after v0.32."
)

// isForOtherSlices says that only the kinds of endpoint slices which the installation does not use need the right.
func (a *attempt) isForOtherSlices(r right) bool {
	if a.sliceGroup == apiExportSlicesGroup {
		return r.Resource == "cachedresourceendpointslices" || isForEarlierSlices(r)
	}
	return isForAPIExportSlices(r) || isForEarlierSlices(r)
}

func isForAPIExportSlices(r right) bool {
	if r.Resource == "clustercachedresources" {
		return r.Name == routeGuard || r.Name == ""
	}
	writes := slices.Contains([]string{"create", "patch", "delete"}, r.Verb)
	return r.Resource == "apiexportendpointslices" && writes && r.Name != accessReview
}

// isForEarlierSlices says that krop needs the right only to delete what an earlier release has made.
func isForEarlierSlices(r right) bool {
	switch r.Resource {
	case "blueprintendpointslices":
		return r.Name == "" // krop reads its address from one, by name
	case "clustercachedresourceendpointslices":
		return true
	default:
		return strings.HasSuffix(r.Resource, "cachedresources") && !isForAPIExportSlices(r)
	}
}
