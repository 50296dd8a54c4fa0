package compose

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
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

// awaitedDenials finds children that can't be created yet, since a value is missing, and that krop couldn't create later either,
// since the consumer has not accepted the claim. So the consumer learns of it at once, and not when the value arrives.
func (p *preflight) awaitedDenials(ctx context.Context, plan *engine.Plan) (findings []rejection.Finding) {
	var pending []*engine.NodePlan
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.Outcome == engine.Pending && !node.External && node.Target == v1alpha1.TargetConsumer {
			pending = append(pending, node)
		}
	}
	if len(pending) == 0 {
		return nil
	}
	unaccepted := p.scope.unaccepted(ctx)
	for _, node := range pending {
		if resource := node.GVR.GroupResource(); unaccepted.Has(resource) {
			findings = append(findings, rejection.Finding{Node: node, Key: v1alpha1.ObjectKey{Target: node.Target, GroupResource: resource}, Err: denied(resource)})
		}
	}
	return findings
}

// denyNew finds the new children of a stored instance that can't be created, since the consumer has not accepted the claim for them.
func (p *planner) denyNew(ctx context.Context, plan *engine.Plan) {
	if !p.scope.mode.awaitsClaims {
		return // preflight has done it
	}
	unaccepted := p.scope.unaccepted(ctx)
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			state := p.inventory.child(child.Key)
			if child.Key.Target == v1alpha1.TargetConsumer && state.row < 0 && state.err == nil && unaccepted.Has(child.Key.GroupResource) {
				state.err = denied(child.Key.GroupResource)
			}
		}
	}
}

// withoutDenied removes the names of new children that krop may not create from the inventory. A row with a name means that the
// child may exist. Then the deletion of the instance would wait for the claim.
func (inv *inventory) withoutDenied(rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	for i := range rows {
		if key := rows[i].Key(); inv.row(key) == nil && inv.scope.awaitsClaim(key.Target, inv.child(key).err) {
			rows[i].Namespace, rows[i].Name = "", ""
		}
	}
	return slices.CompactFunc(rows, func(a, b v1alpha1.ComposedResource) bool { return a.ID == b.ID && a.Name == "" && b.Name == "" })
}
