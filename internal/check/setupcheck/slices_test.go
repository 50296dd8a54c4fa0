package setupcheck

import (
	"slices"
	"testing"
)

func TestOnlyTheRightsForTheInstallationsKindOfSliceAreNeeded(t *testing.T) {
	const cache = "cache.kcp.io"
	for needed, groups := range map[right][]string{
		{Verb: "create", Group: apiExportSlicesGroup, Resource: "apiexportendpointslices"}:         {apiExportSlicesGroup},
		{Verb: "watch", Group: apiExportSlicesGroup, Resource: "apiexportendpointslices"}:          {apiExportSlicesGroup, cache},
		{Verb: "create", Group: cache, Resource: "clustercachedresources", Name: routeGuard}:       {apiExportSlicesGroup},
		{Verb: "create", Group: cache, Resource: "clustercachedresources", Name: "krop-endpoints"}: {},
		{Verb: "patch", Group: cache, Resource: "cachedresourceendpointslices"}:                    {cache},
		{Verb: "patch", Group: "topology.kcp.io", Resource: "partitions"}:                          {apiExportSlicesGroup, cache},
	} {
		for _, group := range []string{apiExportSlicesGroup, cache} {
			if isOthers := (&attempt{sliceGroup: group}).isForOtherSlices(needed); isOthers == slices.Contains(groups, group) {
				t.Errorf("with %s, %+v is only for other slices: %t", group, needed, isOthers)
			}
		}
	}
}
