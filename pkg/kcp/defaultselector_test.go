package kcp

import (
	"errors"
	"strings"
	"testing"

	apisv1alpha2 "github.com/kcp-dev/sdk/apis/apis/v1alpha2"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

var (
	selectsOwn = apisv1alpha2.PermissionClaimSelector{LabelSelector: claimscope.Own("provider1", "webapps")}
	selectsAll = apisv1alpha2.PermissionClaimSelector{MatchAll: true}
)

func coreClaim(resource string, byDefault *apisv1alpha2.PermissionClaimSelector, verbs ...string) apisv1alpha2.PermissionClaim {
	return apisv1alpha2.PermissionClaim{GroupResource: apisv1alpha2.GroupResource{Resource: resource}, DefaultSelector: byDefault, Verbs: verbs}
}

func TestADefaultSelectorChangesOnlyWithAWarning(t *testing.T) {
	secrets := []v1alpha1.PermissionClaim{{Resource: "secrets"}}
	wide, narrow := coreClaim("secrets", nil), coreClaim("secrets", &selectsOwn)
	for name, c := range map[string]struct {
		before                      apisv1alpha2.PermissionClaim
		field                       v1alpha1.DefaultClaims
		reads, isUnused, wantNarrow bool
		warning                     string
	}{
		"without the field":     {before: wide, wantNarrow: true, warning: "PermissionClaimsValid"},
		"all stays":             {before: wide, field: "All"},
		"a new claim":           {wantNarrow: true},
		"unchanged":             {before: narrow, field: "Own", wantNarrow: true},
		"the field is set":      {before: wide, field: "Own", wantNarrow: true, warning: "PermissionClaimsValid"},
		"the field is removed":  {before: narrow, wantNarrow: true},
		"all on request":        {before: narrow, field: "All", warning: "will grant all secrets"},
		"the kind is read":      {before: narrow, field: "Own", reads: true, wantNarrow: true, warning: "needs all secrets"},
		"read from the start":   {field: "Own", reads: true},
		"only the route is new": {before: narrow, isUnused: true, wantNarrow: true},
		"of an older revision":  {before: wide, field: "Own", isUnused: true},
	} {
		p := &publication{exportWriter: exportWriter{export: testExport, owner: "webapps"}, claims: secrets, defaultClaims: c.field}
		if !c.reads {
			p.offer.Resources = []string{"secrets"}
		}
		if !c.isUnused {
			p.currentClaims = secrets
		}
		published := []apisv1alpha2.PermissionClaim{c.before}
		if _, got := p.offered(nil, published); (got[0].DefaultSelector != nil) != c.wantNarrow {
			t.Errorf("%s: the selector is %v", name, got[0].DefaultSelector)
		}
		if got := strings.Join(p.selectorWarnings(published), "\n"); !strings.Contains(got, c.warning) || (got == "") != (c.warning == "") {
			t.Errorf("%s: warns %q, want %q", name, got, c.warning)
		}
	}
}

func TestABindingIsWideIfBindWouldGrantLess(t *testing.T) {
	for name, c := range map[string]struct {
		claim    apisv1alpha2.PermissionClaim
		offered  string
		selector apisv1alpha2.PermissionClaimSelector
		want     int
	}{
		"all Secrets":           {coreClaim("secrets", nil), "secrets", selectsAll, 1},
		"its own Secrets":       {coreClaim("secrets", nil), "secrets", selectsOwn, 0},
		"Secrets that are read": {coreClaim("secrets", nil), "", selectsAll, 0},
		"another kind":          {coreClaim("configmaps", nil), "configmaps", selectsAll, 1},
		"more than the default": {coreClaim("configmaps", &selectsOwn), "configmaps", selectsAll, 1},
	} {
		export := &apisv1alpha2.APIExport{}
		export.Annotations = map[string]string{claimscope.Annotation: "webapps:" + c.offered}
		export.Spec.PermissionClaims = []apisv1alpha2.PermissionClaim{c.claim}
		binding := *bindingOf(apiBinding("team", "1", accepts(c.claim, c.selector), claims(c.claim)), nil)
		if got := (PublishedExport{narrow: narrowResources(export)}).WideBindings([]ConsumerBinding{binding, binding}); len(got) != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}

func TestADenialBlamesOnlyAWildcardThatGrantsNothing(t *testing.T) {
	denial := apierrors.NewForbidden(namespaces, "work", errors.New(`cannot get resource "namespaces" in API group ""`))
	for name, c := range map[string]struct {
		accepted, claimed apisv1alpha2.PermissionClaim
		want              bool
	}{
		"v1alpha1":        {coreClaim("namespaces", nil, "*"), coreClaim("namespaces", nil, "get"), true},
		"another verb":    {coreClaim("namespaces", nil, "list"), coreClaim("namespaces", nil, "get"), false},
		"not claimed yet": {coreClaim("namespaces", nil, "*"), coreClaim("events", nil, "create"), false},
		"another kind":    {coreClaim("events", nil, "*"), coreClaim("events", nil, "create"), false},
	} {
		b, _ := newTracked()
		binding := bindingOf(apiBinding("team", "1", accepts(c.accepted, selectsAll), claims(c.claimed)), nil)
		b.exports[testExport].clusters["team"] = map[string]*ConsumerBinding{binding.Name: binding}
		if got := (&AcceptedClaims{b.bindingStore}).hasVoidWildcard(testExport, "team", namespaces); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
	blamed := claimscope.BlameWildcard(denial)
	if _, denied := plane.DeniedBy(blamed); !denied || !claimscope.BlamesWildcard(blamed) || claimscope.BlamesWildcard(denial) {
		t.Errorf("got %v from %v", blamed, denial)
	}
}
