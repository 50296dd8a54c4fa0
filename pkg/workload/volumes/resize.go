package volumes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/resource"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Manager is krop's field manager on claims. It is no instance's, so that a claim does not pass for a child.
const Manager = "krop-resize"

// ErrNotExpandable stands for an answer that says no more than this.
var ErrNotExpandable = errors.New("their storage class does not allow expansion")

// Refusal says why claims can't get a size.
type Refusal struct {
	Size resource.Quantity
	Err  error
}

// Error is only for krop's log: the answer of a host may name objects of other tenants.
func (r Refusal) Error() string { return r.Subject() + r.Err.Error() }

// Subject comes before what the instance's user may know of Err.
func (r Refusal) Subject() string { return fmt.Sprintf("its volumes can't grow to %s: ", &r.Size) }

// Unwrap is Err.
func (r Refusal) Unwrap() error { return r.Err }

// Shrinkage says that a size is below the capacity of a claim.
type Shrinkage struct{ Size, Capacity resource.Quantity }

// Error is for the instance's user.
func (s Shrinkage) Error() string {
	return fmt.Sprintf("its volumes can't shrink to %s: one has %s already, so choose at least that", &s.Size, &s.Capacity)
}

// Resizer gives claims the sizes of a planned StatefulSet.
type Resizer struct {
	At plane.Plane
	// Wanted is the planned StatefulSet, and Live the existing one.
	Wanted, Live Set
	DryRun       bool
	// Corrects says that a user has just chosen the sizes. Otherwise krop lowers no request of its own unless that has failed.
	Corrects bool
}

// Progress is how far the claims of a StatefulSet are.
type Progress struct {
	// Size is what the claims below are to get.
	Size resource.Quantity
	// Requested counts the claims that this call has asked to grow.
	Requested int
	// Growing counts the claims of running replicas that are still smaller.
	Growing int
	// AwaitsPod says that a volume has grown, and its file system has not.
	AwaitsPod bool
	// AwaitsBinding says that a claim which is too small can't grow yet, since it has no volume.
	AwaitsBinding bool
	// Surplus is what krop has asked for a claim that is large enough now, and has not got yet; otherwise zero.
	Surplus resource.Quantity
	// Failure is the word by which a claim says that its resize has failed.
	Failure string
	// Refusal is a Refusal, or nil.
	Refusal error

	claims []Claim
}

// Resize asks for each bound claim to grow that is too small. The error says that the claims could not be read.
func (r Resizer) Resize(ctx context.Context) (Progress, error) {
	claims, err := r.Live.Claims(ctx, r.At)
	if err != nil {
		return Progress{}, err
	}
	// A child follows its own template.
	claims = slices.DeleteFunc(claims, func(claim Claim) bool {
		return engine.Marked(claim.Unstructured) || claim.GetDeletionTimestamp() != nil
	})
	progress := Progress{claims: claims}
	for _, claim := range claims {
		if size := r.Wanted.sizes[claim.template]; !size.IsZero() {
			r.resizeClaim(ctx, stateOf(claim), size, &progress)
		}
	}
	return progress, nil
}

func (r Resizer) resizeClaim(ctx context.Context, claim claimState, size resource.Quantity, progress *Progress) {
	first, end := r.Live.ordinals()
	isInUse := first <= claim.ordinal && claim.ordinal < end
	isTooSmall := claim.capacity.Cmp(size) < 0
	if !claim.isBound {
		if isInUse && claim.request.Cmp(size) < 0 {
			progress.AwaitsBinding = true
		}
		return
	}
	mayLower := claim.isKropsRequest() && (r.Corrects || claim.failure != "")
	switch lowered := claim.lowest(size); {
	case isTooSmall && claim.request.Cmp(size) < 0:
		progress.Size = size
		progress.Requested++
		if err := r.request(ctx, claim, size); err != nil && progress.Refusal == nil {
			progress.Refusal = Refusal{Size: size, Err: err}
		}
		claim.failure = "" // it is about the earlier request
	case mayLower && claim.request.Cmp(lowered) > 0:
		// Kubernetes before 1.34 refuses this by default. The claim then goes on growing, or says that it has failed.
		if r.request(ctx, claim, lowered) == nil {
			claim.request, claim.failure = lowered, ""
		}
	}
	if isInUse && !isTooSmall && claim.isKropsRequest() && claim.request.Cmp(claim.capacity) > 0 {
		progress.Surplus = claim.request
	}
	// The file system of another claim only grows when a Pod uses it again.
	if isTooSmall && isInUse {
		progress.Size, progress.Failure = size, cmp.Or(progress.Failure, claim.failure)
		progress.Growing++
		if claim.awaitsPod {
			progress.AwaitsPod = true
		}
	}
}

// request returns nil if the claim has changed since it was read. It then still counts as growing, so the next pass tries again.
func (r Resizer) request(ctx context.Context, claim claimState, size resource.Quantity) error {
	next := claim.DeepCopy()
	if err := unstructured.SetNestedField(next.Object, size.String(), requestField...); err != nil {
		return err
	}
	_, err := r.At.Update(ctx, Resource, next, plane.WriteOptions{FieldManager: Manager, DryRun: r.DryRun})
	switch {
	case apierrors.IsConflict(err), plane.IsGone(err):
		return nil
	case isNotExpandable(err):
		return ErrNotExpandable
	default:
		return err
	}
}

func isNotExpandable(err error) bool {
	return apierrors.IsForbidden(err) && strings.Contains(err.Error(), "the storageclass that provisions the pvc must support resize")
}

// Shrinkage returns that error if a size has fallen since before, and is below the capacity of a claim now. before is only called then.
func (p Progress) Shrinkage(wanted Set, before func() Set) error {
	var worst *Shrinkage
	for _, claim := range p.claims {
		size, capacity := wanted.sizes[claim.template], stateOf(claim).capacity
		isBelow := size.Cmp(capacity) < 0 && wanted.compare(claim.template, before()) < 0
		if isBelow && (worst == nil || capacity.Cmp(worst.Capacity) > 0) {
			worst = &Shrinkage{Size: size, Capacity: capacity}
		}
	}
	if worst == nil {
		return nil
	}
	return *worst
}

// Unreadable is the Refusal of a StatefulSet whose claims can't be read. It is nil if its own templates are large enough.
func (r Resizer) Unreadable(err error) error {
	for _, template := range slices.Sorted(maps.Keys(r.Wanted.sizes)) {
		if r.Wanted.compare(template, r.Live) > 0 {
			return Refusal{Size: r.Wanted.sizes[template], Err: err}
		}
	}
	return nil
}
