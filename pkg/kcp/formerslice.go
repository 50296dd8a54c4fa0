package kcp

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// An upgraded kcp still stores the kinds that it has renamed, but runs no controller for them. A slice of such a former kind routes
// requests for as long as kcp's cache server has its copy, and leaks nothing. No change of it reaches the shards.

var errFormerSliceGone = errors.New("the endpoint slice from before kcp's upgrade is gone")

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
