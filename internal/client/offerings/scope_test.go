package offerings

import (
	"reflect"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

func TestBindChoosesTheObjectsOfAClaim(t *testing.T) {
	all, own := &claimSelector{MatchAll: true}, &claimSelector{LabelSelector: claimscope.Own("provider", "caches")}
	renamed := &claimSelector{LabelSelector: claimscope.Own("provider", "stores")}
	chosen := &claimSelector{LabelSelector: metav1.LabelSelector{MatchLabels: map[string]string{"shared": "true"}}}
	const both, neither = "caches:configmaps,secrets", "caches:"
	for name, c := range map[string]struct {
		resource, offer, scope string
		before, want           *claimSelector
	}{
		"new Secrets":                  {"secrets", both, "", nil, own},
		"another new kind":             {"configmaps", both, "", nil, own},
		"own for all kinds":            {"configmaps", both, ClaimsOwn, all, own},
		"own is not enough":            {"secrets", neither, ClaimsOwn, nil, all},
		"all on request":               {"secrets", both, ClaimsAll, own, all},
		"a wide claim stays":           {"secrets", both, "", all, all},
		"a narrow claim stays":         {"configmaps", both, "", own, own},
		"the API needs more":           {"secrets", neither, "", own, all},
		"an unknown offer widens none": {"secrets", "", "", own, own},
		"the consumer's choice stays":  {"secrets", neither, ClaimsOwn, chosen, chosen},
		"the blueprint was renamed":    {"secrets", both, "", renamed, own},
	} {
		asked := exportClaims{provider: "provider", offer: claimscope.OfferIn(map[string]string{claimscope.Annotation: c.offer})}
		if got := asked.selector(v1alpha1.PermissionClaim{Resource: c.resource}, c.before, c.scope); !reflect.DeepEqual(&got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, *c.want)
		}
	}
}

func TestBindNamesOnlySecretsAndNarrowClaims(t *testing.T) {
	wide := func(resource string) claimAnswer {
		return claimAnswer{claimedAPI: claimedAPI{Resource: resource}, Selector: claimSelector{MatchAll: true}}
	}
	narrow := claimAnswer{claimedAPI: claimedAPI{Resource: "configmaps"}, Selector: claimSelector{LabelSelector: claimscope.Own("provider", "caches")}}
	for want, answers := range map[string]claimAnswers{
		"all objects of these kinds in your workspace.\n":                                          {wide("configmaps"), wide("events")},
		"these objects:\n  secrets: all in your workspace\n  other kinds: all in your workspace\n": {wide("events"), wide("secrets")},
		"these objects:\n  configmaps: only those that this API creates\n":                         {narrow},
	} {
		if got := answers.describeScopes(); got != "The accepted claims cover "+want {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
}
