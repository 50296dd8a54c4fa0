package offerings

import (
	"errors"
	"testing"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestOwnClaimsAreNotWidenedForAnExportThatOffersNoSelector(t *testing.T) {
	c := &Client{options: Options{Claims: ClaimsOwn}}
	asked := exportClaims{claims: []v1alpha1.PermissionClaim{{Resource: "secrets", Verbs: []string{"create"}}}}
	if _, err := c.answer(newBinding("apps", Name{}), asked, nil); !errors.Is(err, errNoOffer) {
		t.Errorf("got %v", err)
	}
}
