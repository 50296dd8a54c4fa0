package rejection

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

func permission(of pass.Instance, f Finding, denial plane.Denial) string {
	what := fmt.Sprintf("krop may not %s %s in %s", denial.Verb, denial.Resource, placeOf(of, f.Key.Target))
	switch f.Key.Target {
	case v1alpha1.TargetConsumer:
		if claimscope.BlamesWildcard(f.Err) {
			what += " (" + claimscope.WildcardAdvice + ")"
		}
		return what + ": " + acceptance(of.Program, denial.Resource)
	case v1alpha1.TargetHost:
		if of.HostKey().Name != "" {
			return what + ": the provider has to grant it to krop's user there"
		}
		return what + ": the host's administrator has to grant it to krop's user there"
	default:
		return what + ": grant it to krop's user there"
	}
}

// acceptance is the permission claim of a resource as a consumer has to accept it. The consumer's binding has its identity;
// resources of the core group have none.
func acceptance(program *engine.Program, resource schema.GroupResource) string {
	accept := fmt.Sprintf("%s on %s in the APIBinding: {group: %q, resource: %s, verbs: [%s], state: Accepted, selector: {matchAll: true}} of the APIExport %s in spec.permissionClaims",
		engine.AcceptClaim, resource, resource.Group, resource.Resource, claimedVerbs(program, resource), program.Export.Name)
	if resource.Group == "" {
		return accept + ", or run krop bind with --accept=" + resource.Resource + ", which may grant less"
	}
	return accept + ", with the identityHash that status.exportPermissionClaims there has, if any"
}

// claimedVerbs are the verbs that a blueprint claims for a resource.
func claimedVerbs(program *engine.Program, resource schema.GroupResource) string {
	for _, claim := range program.Claims {
		if claim.GroupResource() == resource && !slices.Contains(claim.Verbs, "*") {
			return strings.Join(claim.Verbs, ", ")
		}
	}
	if resource == pass.Namespaces { // where the instances are
		return "get"
	}
	return `"*"`
}
