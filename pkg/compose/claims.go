package compose

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

// DescribeUnaccepted says what a consumer has to accept so that its instances get the current revision.
func DescribeUnaccepted(program *engine.Program, claims []v1alpha1.PermissionClaim) string {
	return fmt.Sprintf("a newer revision needs permission claims: accept %s of the APIExport %s in spec.permissionClaims of the APIBinding",
		v1alpha1.DescribeClaims(claims), program.Export.Name)
}

// awaitsClaim says whether a child of a stored instance can't be reached because the consumer has revoked a claim, or never
// accepted it. The child is left as it is until the claim is accepted.
func (s *scope) awaitsClaim(target v1alpha1.Target, err error) bool {
	_, denied := plane.DeniedBy(err)
	return denied && target == v1alpha1.TargetConsumer && s.mode.awaitsClaims
}

// isAccepted says whether krop has seen the consumer accept the claim on a resource. kcp's authorizer may learn of that later, and no
// event says when.
func (s *scope) isAccepted(resource schema.GroupResource) bool {
	claims := slices.DeleteFunc(claimscope.Needs(s.request.Program), func(claim v1alpha1.PermissionClaim) bool { return claim.GroupResource() != resource })
	if s.composer.consumers == nil || len(claims) == 0 {
		return false
	}
	missing, known := s.composer.consumers.Unaccepted(s.request.Program.Export, s.request.Consumer, claims)
	return known && len(missing) == 0
}

// unaccepted returns the resources that krop can't create in the consumer's workspace, since the consumer has not accepted a claim.
// For a new instance, it asks kcp again, since krop would reject the instance.
func (s *scope) unaccepted(ctx context.Context) sets.Set[schema.GroupResource] {
	consumers, export, creating := s.composer.consumers, s.request.Program.Export, []v1alpha1.PermissionClaim{}
	for _, claim := range s.request.Program.Claims {
		if slices.Contains(claim.Verbs, "create") {
			creating = append(creating, v1alpha1.PermissionClaim{Group: claim.Group, Resource: claim.Resource, Verbs: []string{"create"}})
		}
	}
	var missing []v1alpha1.PermissionClaim
	switch {
	case consumers == nil || len(creating) == 0:
	case s.mode.awaitsClaims:
		missing, _ = consumers.Unaccepted(export, s.request.Consumer, creating)
	default:
		missing = consumers.ConfirmUnaccepted(ctx, export, s.request.Consumer, creating)
	}
	resources := sets.New[schema.GroupResource]()
	for _, claim := range missing {
		resources.Insert(claim.GroupResource())
	}
	return resources
}

func denied(resource schema.GroupResource) error {
	return plane.Denial{Verb: "create", Resource: resource}
}
