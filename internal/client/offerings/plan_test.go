package offerings

import (
	"errors"
	"slices"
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

func TestAStepNamesWhatItAddsToAnExistingBinding(t *testing.T) {
	c := &Client{options: Options{Claims: ClaimsAll}}
	claim := func(resource string, verbs ...string) v1alpha1.PermissionClaim {
		return v1alpha1.PermissionClaim{Resource: resource, Verbs: verbs}
	}
	first, err := c.answer(newBinding("apps", Name{}), exportClaims{claims: []v1alpha1.PermissionClaim{claim("configmaps", "get"), claim("events", "create")}}, nil)
	if err != nil || len(first.Added()) > 0 {
		t.Fatalf("a new binding has the additions %q: %v", first.Added(), err)
	}
	first.wanted.SetUID("stored")
	more := []v1alpha1.PermissionClaim{claim("configmaps", "get", "update"), claim("events", "create"), claim("secrets", "get")}
	second, err := c.answer(first.wanted, exportClaims{claims: more}, nil)
	if want := []string{"configmaps", "secrets"}; err != nil || !slices.Equal(second.Added(), want) {
		t.Errorf("the additions are %q, want %q: %v", second.Added(), want, err)
	}
}
