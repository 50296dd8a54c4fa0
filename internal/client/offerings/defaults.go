package offerings

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// publishedClaim is a claim in an export's spec, or in a binding's status.
type publishedClaim struct {
	v1alpha1.PermissionClaim `json:",inline"`
	DefaultSelector          metav1.LabelSelector `json:"defaultSelector"`
}

// newExportClaims ignores a default selector for other objects than this provider's own, and one that is no longer enough.
func newExportClaims(published []publishedClaim, annotations map[string]string, provider string) exportClaims {
	asked := exportClaims{offer: claimscope.OfferIn(annotations), provider: provider, needs: wire.ListingIn(annotations).Needs, defaults: map[string]claimSelector{}}
	asked.instance = wire.ListingIn(annotations).DefaultInstance
	for _, claim := range published {
		asked.claims = append(asked.claims, claim.PermissionClaim)
		if asked.hasOffer() && !slices.Contains(asked.offer.Resources, claim.GroupResource().String()) {
			continue
		}
		if selector := claim.DefaultSelector; claimscope.IsOwn(selector) && selector.MatchLabels[v1alpha1.LabelProviderCluster] == provider {
			asked.defaults[claim.GroupResource().String()] = claimSelector{LabelSelector: selector}
		}
	}
	return asked
}
