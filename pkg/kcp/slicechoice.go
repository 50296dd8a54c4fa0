package kcp

import (
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/api/slicechoice"
)

// sliceFacts decide which kind of endpoint slice an export refers to.
type sliceFacts struct {
	choice slicechoice.Choice
	on     version
	// before is the kind that the export refers to now, which may be that of an earlier kcp. It is empty for a new export.
	before        sliceKind
	severalShards bool
}

// kinds lists the kinds to try. The second is for a workspace in which kcp refuses the first.
func (f sliceFacts) kinds() []sliceKind {
	borrowed, isAuto := f.on.slices, f.choice == slicechoice.Auto
	switch {
	case f.choice == slicechoice.Kcp, isAuto && !f.on.sharesCachedKinds:
		return []sliceKind{borrowed, ownSlices}
	case !f.before.isBorrowed():
		// An export gets a kind that may leak its instances only if the administrator asks for it.
		return []sliceKind{ownSlices}
	case isAuto && f.severalShards:
		// Other shards may not resolve krop's kind.
		return []sliceKind{borrowed, ownSlices}
	default:
		return []sliceKind{ownSlices, borrowed}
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
	if !apierrors.IsForbidden(refusal) || len(kinds) == 1 || kinds[0] == before {
		return slice, refusal // a refusal may pass, so it takes no export from a slice that it should keep
	}
	isForNew := kinds[1] == p.client.sliceKindOfNew(p.on)
	if kinds[1] == ownSlices && !isForNew {
		// Where krop's kind is not wanted, it only serves a workspace that an earlier release has set up for it.
		_, err := p.cachedResourcePhase(ctx, p.on)
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			return nil, refusal
		}
		if err != nil {
			return nil, err
		}
	}
	slice, err := p.prepareSliceOf(ctx, kinds[1], before)
	if apierrors.IsForbidden(err) && !isForNew {
		return nil, refusal
	}
	return slice, err
}

func (p *publication) prepareSliceOf(ctx context.Context, kind, before sliceKind) (*unstructured.Unstructured, error) {
	if kind == ownSlices {
		return p.prepareOwnSlice(ctx)
	}
	return p.prepareBorrowedSlice(ctx, before)
}
