package kcp

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/plane"
)

// For a new binding, kcp patches all claimed objects of the workspace, one by one. Meanwhile it is busy, and its virtual workspace may
// know neither the binding nor the claims. So a failure in this time is no outage and no answer: the request waits, as for a claim.

// errNewBinding is plane.ErrIncomplete because a call has failed before kcp has finished the binding.
var errNewBinding = fmt.Errorf("%w", plane.ErrIncomplete)

// Get implements plane.Plane.
func (c *completeReads) Get(ctx context.Context, object plane.Object) (live *unstructured.Unstructured, err error) {
	err = c.untilComplete(ctx, object.GVR.GroupResource(), func() (err error) {
		live, err = c.Plane.Get(ctx, object)
		return err
	})
	return live, err
}

// attempt makes a call, and replaces a failure that a new binding explains by errNewBinding.
func (c *completeReads) attempt(ctx context.Context, resource schema.GroupResource, call func() error) error {
	isSeen, isNew := c.bindingState(resource)
	err := call()
	if err == nil || errors.Is(err, plane.ErrIncomplete) {
		return err
	}
	isExplained := isNew && isUnanswered(err) || !isSeen && plane.TimedOut(err)
	if !isExplained || c.bindings.servesIn(c.consumer, resource) { // then the answer is krop's own
		return err
	}
	klog.FromContext(ctx).V(2).Info("kcp has not finished a binding", "export", c.export.String(), "cluster", c.consumer, "err", err)
	return errNewBinding
}

// bindingState says whether the watch has seen a binding, and whether that accepts the resource while kcp has applied none of its claims.
// kcp reports them together. Claims on other exports' APIs may never be applied.
func (c *completeReads) bindingState(resource schema.GroupResource) (isSeen, isNew bool) {
	tracked, err := c.bindings.of(c.export)
	if err != nil {
		return true, false // there is no watch to wait for
	}
	c.bindings.mu.RLock()
	defer c.bindings.mu.RUnlock()
	for _, binding := range tracked.clusters[c.consumer] {
		if slices.ContainsFunc(binding.accepted, func(claim acceptedClaim) bool { return claim.synced }) {
			return true, false
		}
		isSeen = isSeen || binding.Bound
		hasBuiltIn := slices.ContainsFunc(binding.accepted, func(claim acceptedClaim) bool { return claim.claim.IdentityHash == "" && len(claim.Verbs) > 0 })
		isNew = isNew || hasBuiltIn && binding.serves() && slices.ContainsFunc(binding.accepted, func(claim acceptedClaim) bool {
			return claim.GroupResource() == resource && len(claim.Verbs) > 0
		})
	}
	return isSeen, isNew
}

// isUnanswered says that a failure tells nothing about the object. A 429 is passed on: a request that waits would add to the load.
func isUnanswered(err error) bool {
	_, isDenied := plane.DeniedBy(err)
	return isDenied || plane.IsNotServed(err) || (plane.IsTransient(err) && !apierrors.IsTooManyRequests(err) && !budget.IsBusy(err))
}
