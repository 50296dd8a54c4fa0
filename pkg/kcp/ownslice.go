package kcp

import (
	"context"
	"errors"
	"fmt"

	"k8s.io/apimachinery/pkg/api/equality"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// ownSlices is krop's kind, which a CRD in the export's workspace defines. Shards read it from kcp's cache server, so a cached
// resource has to bring it there.
var ownSlices = sliceKind{endpointSlices, endpointSliceKind.Kind}

// prepareOwnSlice returns a slice that the export may refer to once it has endpoints.
func (p *publication) prepareOwnSlice(ctx context.Context) (*unstructured.Unstructured, error) {
	p.slices = ownSlices
	slice, err := p.applySlice(ctx, nil)
	if err != nil {
		return nil, err
	}
	return slice, p.ensureCachedResource(ctx)
}

// ensureOwnEndpoints need not wait for kcp, which leaves the status of this kind alone.
func (p *publication) ensureOwnEndpoints(ctx context.Context, slice *unstructured.Unstructured, wanted []endpoint) error {
	isDraft := slice.GetResourceVersion() == "" // what a dry run creates can't be patched
	if isDraft || equality.Semantic.DeepEqual(statusOf(slice).Endpoints, wanted) {
		return nil
	}
	if p.on.selectsShards {
		if err := p.tryOwnEndpoints(ctx, wanted); err != nil {
			return err
		}
	}
	p.changed = true
	_, err := p.patchEndpoints(ctx, wanted, p.dryRun)
	return err
}

// tryOwnEndpoints checks by a dry run that the workspace's CRD keeps all of their fields.
func (p *publication) tryOwnEndpoints(ctx context.Context, endpoints []endpoint) error {
	slice, err := p.patchEndpoints(ctx, endpoints, []string{metav1.DryRunAll})
	if err != nil || equality.Semantic.DeepEqual(statusOf(slice).Endpoints, endpoints) {
		return err
	}
	resource := endpointSlices.GroupResource()
	return unprepared(p.cluster, fmt.Sprintf("its %s are of an earlier release of krop", resource), resource, errors.New("the field shards was dropped"))
}

// storeAddress keeps krop's address where serviceURL reads it, while krop's own export refers to a slice of kcp's kind.
func (p *publication) storeAddress(ctx context.Context, address string) error {
	own := *p
	own.slices = ownSlices
	slice, err := own.applySlice(ctx, nil)
	if err != nil {
		return err
	}
	err = own.ensureOwnEndpoints(ctx, slice, []endpoint{forAllShards(address)})
	p.changed = own.changed
	return err
}
