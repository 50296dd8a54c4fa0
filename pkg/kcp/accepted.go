package kcp

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// AcceptedClaims knows which permission claims consumers have accepted, and which objects kcp therefore shows to an export.
type AcceptedClaims struct{ *bindingStore }

// Unaccepted returns those of the claims that the workspace has not accepted, or that kcp doesn't grant yet. known is false while
// the export's bindings on its shard have not been listed.
func (b *AcceptedClaims) Unaccepted(export v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) (missing []v1alpha1.PermissionClaim, known bool) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked, ok := b.exports[export]
	if !ok || !tracked.knows(consumer) {
		return nil, false
	}
	return unaccepted(maps.Values(tracked.clusters[consumer]), claims, acceptedClaim.effective), true
}

// ConfirmUnaccepted is Unaccepted for a request that would be rejected because of it: a consumer may have accepted a claim a moment
// ago, so kcp is asked again. None is returned if that fails.
func (b *AcceptedClaims) ConfirmUnaccepted(ctx context.Context, export v1alpha1.ExportKey, consumer logicalcluster.Name, claims []v1alpha1.PermissionClaim) []v1alpha1.PermissionClaim {
	missing, _ := b.Unaccepted(export, consumer, claims)
	if len(missing) == 0 {
		return nil
	}
	accepts := func(binding *ConsumerBinding) bool {
		missing = unaccepted(slices.Values([]*ConsumerBinding{binding}), missing, acceptedClaim.effective)
		return len(missing) == 0
	}
	if _, err := b.find(ctx, export, consumer, accepts); err != nil {
		return nil
	}
	return missing
}

// Awaited counts the workspaces that have bound the export and not accepted all of the claims, and says which claims these are.
func (b *AcceptedClaims) Awaited(export v1alpha1.ExportKey, claims []v1alpha1.PermissionClaim) (waiting, of int, missing []v1alpha1.PermissionClaim) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked, ok := b.exports[export]
	if !ok {
		return 0, 0, nil
	}
	for consumer := range tracked.clusters {
		if !tracked.bound(consumer) {
			continue
		}
		of++
		// A claim that was accepted in advance takes effect once kcp has seen that the export has it.
		lacks := unaccepted(maps.Values(tracked.clusters[consumer]), claims, func(claim acceptedClaim) []string { return claim.claim.Verbs })
		if len(lacks) == 0 {
			continue
		}
		waiting++
		for _, claim := range lacks {
			if !slices.ContainsFunc(missing, func(other v1alpha1.PermissionClaim) bool {
				return other.GroupResource() == claim.GroupResource()
			}) {
				missing = append(missing, claim)
			}
		}
	}
	return waiting, of, missing
}

// hasVoidWildcard says whether the workspace has accepted the claim on a resource with a "*" that grants nothing.
func (b *AcceptedClaims) hasVoidWildcard(export v1alpha1.ExportKey, consumer logicalcluster.Name, resource schema.GroupResource) bool {
	b.mu.RLock()
	defer b.mu.RUnlock()
	tracked, ok := b.exports[export]
	if !ok {
		return false
	}
	isVoid := func(claim acceptedClaim) bool { return claim.voidWildcard && claim.GroupResource() == resource }
	for _, binding := range tracked.clusters[consumer] {
		if binding.serves() && slices.ContainsFunc(binding.accepted, isVoid) {
			return true
		}
	}
	return false
}

func (c acceptedClaim) effective() []string { return c.Verbs }

// unaccepted are the claims that none of a workspace's bindings accepts with all verbs, and for enough objects.
func unaccepted(bindings iter.Seq[*ConsumerBinding], claims []v1alpha1.PermissionClaim, verbsOf func(acceptedClaim) []string) []v1alpha1.PermissionClaim {
	missing := slices.DeleteFunc(slices.Clone(claims), func(claim v1alpha1.PermissionClaim) bool {
		for binding := range bindings {
			for _, accepted := range binding.accepted {
				if accepted.GroupResource() == claim.GroupResource() && allows(verbsOf(accepted), claimscope.Plain(claim).Verbs) &&
					(!accepted.onlyOwn || !claimscope.IsWide(claim)) {
					return true
				}
			}
		}
		return false
	})
	for i := range missing {
		missing[i] = claimscope.Plain(missing[i])
	}
	return missing
}

// allows says whether the verbs that were accepted are enough. Claims for writing ask for "*" and for each verb, of
// which consumers accept one or the other.
func allows(accepted, wanted []string) bool {
	if slices.Contains(accepted, "*") {
		return true
	}
	return !slices.ContainsFunc(wanted, func(verb string) bool { return verb != "*" && !slices.Contains(accepted, verb) })
}
