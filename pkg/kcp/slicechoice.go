package kcp

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/api/wire"
)

// sliceFacts decide which kind of endpoint slice an export refers to.
type sliceFacts struct {
	choice wire.SliceChoice
	on     version
	// before is the kind that the export refers to now, which may be that of an earlier kcp. It is empty for a new export.
	before        sliceKind
	severalShards bool
}

// kinds lists the kinds to try. The second is for a workspace that can't have the first. After v0.32, no export changes to kcp's kind
// unless the administrator asks for it, since that may leak its instances.
func (f sliceFacts) kinds() []sliceKind {
	isAuto := f.choice == wire.SliceAuto
	switch {
	case f.choice == wire.SliceKcp, isAuto && !f.on.sharesCachedKinds:
		return []sliceKind{f.on.slices, ownSlices}
	case !f.before.isBorrowed():
		return []sliceKind{ownSlices}
	case isAuto && f.severalShards: // other shards may not resolve krop's kind
		return []sliceKind{f.before, ownSlices}
	default:
		return []sliceKind{ownSlices, f.before}
	}
}

// sliceKindOfNew is the kind that a new export gets in a prepared workspace.
func (c *Client) sliceKindOfNew(on version) sliceKind {
	return sliceFacts{choice: c.sliceChoice, on: on}.kinds()[0]
}

// sliceKinds takes shards that can't be listed for several, since an export would not change back.
func (c *Client) sliceKinds(ctx context.Context, on version, before sliceKind) []sliceKind {
	facts := sliceFacts{choice: c.sliceChoice, on: on, before: before}
	if on.sharesCachedKinds && before.isBorrowed() { // otherwise they don't matter
		facts.severalShards = !c.HasOneShard(ctx)
	}
	return facts.kinds()
}

// prepareSlice sets p.slices to the first kind that kcp accepts, and returns its slice. If there is none, the error says what the
// workspace lacks for a new export.
func (p *publication) prepareSlice(ctx context.Context, before sliceKind) (*unstructured.Unstructured, error) {
	kinds := p.client.sliceKinds(ctx, p.on, before)
	slice, refusal := p.prepareSliceOf(ctx, kinds[0], before)
	if errors.Is(refusal, errFormerSliceGone) {
		return p.prepareOwnSlice(ctx)
	}
	if !apierrors.IsForbidden(refusal) || len(kinds) == 1 || kinds[0] == before {
		return slice, refusal // a refusal may pass, so it takes no export from a slice that it should keep
	}
	var err error
	if kinds[1] == ownSlices { // where it is not wanted, it only serves a workspace that is set up for it already
		_, err = p.cachedResourcePhase(ctx, p.on)
	}
	if err == nil {
		slice, err = p.prepareSliceOf(ctx, kinds[1], before)
	}
	if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) || errors.Is(err, errFormerSliceGone) {
		return nil, refusal
	}
	return slice, err
}

func (p *publication) prepareSliceOf(ctx context.Context, kind, before sliceKind) (*unstructured.Unstructured, error) {
	switch kind {
	case ownSlices:
		return p.prepareOwnSlice(ctx)
	case p.on.slices:
		return p.prepareBorrowedSlice(ctx, before)
	default:
		return p.keepFormerSlice(ctx, kind)
	}
}
