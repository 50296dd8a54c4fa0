package kcp

import (
	"context"
	"errors"
	"fmt"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
)

// legacySlices is the custom kind that earlier releases have defined in each workspace. krop writes it where it has no rights on kcp's
// own kind.
var legacySlices = sliceKind{endpointSlices, endpointSliceKind.Kind}

var (
	// ErrLegacySlice says that an export refers to an endpoint slice that other shards can't read.
	ErrLegacySlice = errors.New("the API works on the provider's shard only: run krop prepare again in the provider's workspace")
	// ErrLegacyHome says the same of krop's own export.
	ErrLegacyHome = errors.New("blueprints work on the shard of krop's workspace only: run krop bootstrap again")
)

// ensureLegacyExport publishes through a legacy slice. If the workspace isn't prepared for that either, it fails with refusal, which says
// what kcp's own kind needs.
func (p *publication) ensureLegacyExport(ctx context.Context, existing *apisv1alpha2.APIExport, schemas []string, address string, refusal error) (*apisv1alpha2.APIExport, error) {
	_, err := p.cachedResourcePhase(ctx, p.on) // it brings the slice to kcp's cache server
	if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
		return nil, refusal
	}
	if err != nil {
		return nil, err
	}
	if err := p.ensureLegacySlice(ctx, address); err != nil {
		return nil, err
	}
	return p.ensureExport(ctx, existing, schemas)
}

// ensureLegacySlice writes one address, for all shards.
func (p *publication) ensureLegacySlice(ctx context.Context, address string) error {
	p.slices = legacySlices
	slice, err := p.applySlice(ctx, nil)
	if err != nil {
		return err
	}
	wanted := []endpoint{forAllShards(address)}
	isDraft := slice.GetResourceVersion() == "" // what a dry run creates can't be patched
	if isDraft || equality.Semantic.DeepEqual(statusOf(slice).Endpoints, wanted) {
		return nil
	}
	p.changed = true
	if slice, err = p.patchEndpoints(ctx, wanted, p.dryRun); err != nil {
		return err
	}
	if resource := endpointSlices.GroupResource(); p.on.selectsShards && !equality.Semantic.DeepEqual(statusOf(slice).Endpoints, wanted) {
		return unprepared(p.cluster, fmt.Sprintf("its %s are of an earlier release of krop", resource), resource, errors.New("the field shards was dropped"))
	}
	return nil
}
