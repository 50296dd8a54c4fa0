package kcp

import (
	"fmt"
	"slices"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// A WorkspaceType accepts each claim with its defaultSelector, or else for all objects. Under Maintain, kcp v0.32 also rewrites the
// selectors of existing bindings, although its schema calls them immutable. Any other binding whose selector differs from the default
// gets PermissionClaimsValid=False, and keeps working.

// defaultSelector is nil for all objects. published are the export's present claims.
func (p *publication) defaultSelector(claim v1alpha1.PermissionClaim, published []apisv1alpha2.PermissionClaim) *apisv1alpha2.PermissionClaimSelector {
	if !p.isNarrow(claim, published) {
		return nil
	}
	return &apisv1alpha2.PermissionClaimSelector{LabelSelector: claimscope.Own(p.export.Cluster.String(), p.owner)}
}

func (p *publication) isNarrow(claim v1alpha1.PermissionClaim, published []apisv1alpha2.PermissionClaim) bool {
	isCurrent := slices.ContainsFunc(p.currentClaims, func(current v1alpha1.PermissionClaim) bool { return current.GroupResource() == claim.GroupResource() })
	switch wasNarrow, found := hasOwnDefault(claim, published); {
	case found && !isCurrent: // the current revision can't say what earlier ones need
		return wasNarrow
	case p.defaultClaims == v1alpha1.DefaultClaimsAll:
		return false
	default: // removing the selector widens maintained bindings, so it must be no side effect of an edit or a rollback
		return wasNarrow || slices.Contains(p.offer.Resources, claim.GroupResource().String())
	}
}

func hasOwnDefault(claim v1alpha1.PermissionClaim, published []apisv1alpha2.PermissionClaim) (has, found bool) {
	for _, each := range published {
		if kropClaim(each).GroupResource() == claim.GroupResource() {
			return each.DefaultSelector != nil && claimscope.IsOwn(each.DefaultSelector.LabelSelector), true
		}
	}
	return false, false
}

// selectorWarnings tell the author what the default selectors of an edit mean for bindings.
func (p *publication) selectorWarnings(published []apisv1alpha2.PermissionClaim) (warnings []string) {
	for _, claim := range p.currentClaims {
		resource := claim.GroupResource().String()
		wasNarrow, found := hasOwnDefault(claim, published)
		switch isNarrow := p.isNarrow(claim, published); {
		case found && isNarrow && !wasNarrow:
			warnings = append(warnings, fmt.Sprintf("spec.defaultClaims: kcp narrows the claim on %s in bindings that it maintains; "+
				"others keep working, but get PermissionClaimsValid=False if they grant more: krop consumers lists them", resource))
		case wasNarrow && !isNarrow:
			warnings = append(warnings, fmt.Sprintf("spec.defaultClaims: new and maintained bindings of a WorkspaceType will grant all %s", resource))
		case isNarrow && !slices.Contains(p.offer.Resources, resource):
			warnings = append(warnings, fmt.Sprintf("spec.defaultClaims: the blueprint needs all %s, so consumers with a narrow claim have to run krop bind again. "+
				"If a WorkspaceType binds the API, set All: its bindings grant only the API's own", resource))
		}
	}
	return warnings
}
