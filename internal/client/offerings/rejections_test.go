package offerings

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

func asking(resources ...string) exportClaims {
	asked := exportClaims{provider: "provider", offer: claimscope.Offer{Blueprint: "apps", Resources: resources}}
	for _, resource := range resources {
		asked.claims = append(asked.claims, v1alpha1.PermissionClaim{Resource: resource, Verbs: []string{"*"}})
	}
	return asked
}

func answered(t *testing.T, before *unstructured.Unstructured, asked exportClaims, options Options) Step {
	t.Helper()
	step, err := (&Client{options: options}).answer(before, asked, nil)
	if err != nil {
		t.Fatal(err)
	}
	return step
}

func TestARejectedClaimStaysRejectedUntilItIsNamed(t *testing.T) {
	both, moved := asking("configmaps", "secrets"), asking("secrets")
	moved.claims[0].IdentityHash = "another"
	secrets, all := []string{"secrets"}, []string{"*"}
	stored := answered(t, newBinding("apps", Name{}), both, Options{Reject: secrets}).wanted
	for name, c := range map[string]struct {
		asked    exportClaims
		options  Options
		rejected string
		warns    bool
	}{
		"no options, as on the page": {both, Options{}, "secrets", true},
		"all objects":                {both, Options{Claims: ClaimsAll}, "secrets", true},
		"another is accepted":        {both, Options{Accept: []string{"configmaps"}}, "secrets", true},
		"another identity":           {moved, Options{}, "secrets", true},
		"not claimed for now":        {asking("configmaps"), Options{}, "secrets", false},
		"named":                      {both, Options{Accept: secrets}, "", false},
		"all are named":              {both, Options{Accept: all}, "", false},
		"all but this one":           {both, Options{Accept: all, Reject: secrets}, "secrets", false},
		"only this one":              {both, Options{Accept: secrets, Reject: all}, "configmaps", false},
	} {
		step := answered(t, stored, c.asked, c.options)
		got, warnings := strings.Join(sets.List(rejectedIn(step.wanted)), " "), step.unrequested(c.options)
		if got != c.rejected || (len(warnings) > 0) != c.warns {
			t.Errorf("%s: rejects %q, want %q; warnings: %q", name, got, c.rejected, warnings)
		}
	}
}

func TestARejectedClaimGetsItsSelectorWhenItIsAccepted(t *testing.T) {
	asked, secrets := asking("secrets"), []string{"secrets"}
	stored := answered(t, newBinding("apps", Name{}), asked, Options{Reject: secrets, Claims: ClaimsAll}).wanted
	if answered(t, stored, asked, Options{Claims: ClaimsOwn}).Claims[0].Own {
		t.Error("the rejection would be removed to change its selector")
	}
	if !answered(t, stored, asked, Options{Accept: secrets}).Claims[0].Own {
		t.Error("accepting grants all Secrets")
	}
}

func TestASecondBindingToAnExportInheritsRejections(t *testing.T) {
	first := answered(t, newBinding("first", Name{Name: "apps"}), asking("secrets"), Options{Reject: []string{"*"}}).wanted
	for export, want := range map[string]bool{"apps": true, "others": false} {
		second := newBinding("second", Name{Name: export})
		step, err := (&Client{}).answer(second, asking("secrets"), inheritedRejections(second, []unstructured.Unstructured{*first}))
		if err != nil || step.Claims[0].Rejected != want {
			t.Errorf("%s: got %+v, %v", export, step.Claims, err)
		}
	}
}

func TestBindFollowsADefaultSelectorOfTheProvidersOwn(t *testing.T) {
	for name, c := range map[string]struct {
		selected, scope string
		before          *claimSelector
		wantsAll        bool
	}{
		"a new claim":        {"provider", "", nil, false},
		"all on request":     {"provider", ClaimsAll, nil, true},
		"a wide claim stays": {"provider", "", &claimSelector{MatchAll: true}, true},
		"narrow on request":  {"provider", ClaimsOwn, &claimSelector{MatchAll: true}, false},
		"another's objects":  {"another", "", nil, true},
	} {
		claim := v1alpha1.PermissionClaim{Resource: "configmaps"}
		asked := newExportClaims([]publishedClaim{{claim, claimscope.Own(c.selected, "apps")}}, nil, "provider")
		if got := asked.selector(claim, c.before, c.scope); got.MatchAll != c.wantsAll {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestBindWarnsWhenItWidensBeyondTheDefault(t *testing.T) {
	published := []publishedClaim{{asking("secrets").claims[0], claimscope.Own("provider", "apps")}}
	reads := newExportClaims(published, map[string]string{claimscope.Annotation: "apps:"}, "provider")
	stored := answered(t, newBinding("apps", Name{}), asking("secrets"), Options{}).wanted
	step := answered(t, stored, reads, Options{})
	if warnings := step.unrequested(Options{}); step.Claims[0].Own || len(warnings) != 1 {
		t.Errorf("got %+v and %q", step.Claims, warnings)
	}
}

func TestOnlyACoreGroupMayBeLeftOut(t *testing.T) {
	options := Options{Reject: []string{"logicalclusters", "secrets"}}
	for resource, want := range map[string]bool{"logicalclusters.core.kcp.io": true, "secrets": true, "secrets.example.org": false} {
		if got := options.rejects(resource, nil); got != want {
			t.Errorf("%s is rejected: %t", resource, got)
		}
	}
}

func TestBindWarnsOfARejectionThatMatchesNoClaim(t *testing.T) {
	for name, want := range map[string]int{"secret": 1, "secrets": 0, "*": 0} {
		options := Options{Reject: []string{name}}
		if got := answered(t, newBinding("apps", Name{}), asking("secrets"), options).unrequested(options); len(got) != want {
			t.Errorf("%s: got %q", name, got)
		}
	}
}
