package setupcheck

import (
	"context"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// The API group and the CRD of krop's kind of endpoint slices.
const (
	ownSlicesGroup      = "endpoints.krop.opendefense.cloud"
	ownSlicesDefinition = "blueprintendpointslices." + ownSlicesGroup
)

// isForOtherSlices says that only the kind of endpoint slices which the installation does not use needs the right.
func (a *attempt) isForOtherSlices(r right) bool {
	if a.usesOwnSlices {
		return strings.HasSuffix(r.Resource, "cachedresourceendpointslices") || r.Resource == "partitions"
	}
	return isForOwnSlices(r)
}

func isForOwnSlices(r right) bool {
	if r.Group == ownSlicesGroup {
		return r.Verb != "get" || r.Subresource != "" // krop always reads its address from one
	}
	return strings.HasSuffix(r.Resource, "cachedresources") || r.Name == ownSlicesDefinition
}

func (a *attempt) lacksSliceDefinition(ctx context.Context, workspace string) bool {
	_, err := get[metav1.PartialObjectMetadata](ctx, a, workspace, "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/"+ownSlicesDefinition)
	return apierrors.IsNotFound(err)
}
