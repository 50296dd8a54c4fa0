// Package claimscope says which permission claims can be limited to a blueprint's own objects. The server and krop bind have to agree
// on that.
package claimscope

import (
	"errors"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// ErrHidden says that an object exists outside of the selector of a claim that kcp has applied.
var ErrHidden = errors.New("it already exists, and the APIBinding hides it from this API")

// Own selects the objects that krop creates for a blueprint. blueprint is the value of its label.
func Own(provider, blueprint string) metav1.LabelSelector {
	return metav1.LabelSelector{MatchLabels: map[string]string{v1alpha1.LabelProviderCluster: provider, v1alpha1.LabelBlueprint: blueprint}}
}

// IsOwn says whether Own has made a selector. Any other one is the consumer's own choice of what the API may read.
func IsOwn(selector metav1.LabelSelector) bool {
	labels := selector.MatchLabels
	return len(selector.MatchExpressions) == 0 && len(labels) == 2 && labels[v1alpha1.LabelProviderCluster] != "" && labels[v1alpha1.LabelBlueprint] != ""
}

// reachOthers stands among the verbs of a needed claim, so that claims compare as usual. It is never stored or published.
const reachOthers = "reach-others"

// Wide returns the claim for a use that Own does not cover.
func Wide(claim v1alpha1.PermissionClaim) v1alpha1.PermissionClaim {
	claim.Verbs = append(slices.Clone(claim.Verbs), reachOthers)
	return claim
}

// IsWide says whether Wide has made a claim.
func IsWide(claim v1alpha1.PermissionClaim) bool { return slices.Contains(claim.Verbs, reachOthers) }

// Plain undoes Wide.
func Plain(claim v1alpha1.PermissionClaim) v1alpha1.PermissionClaim {
	if IsWide(claim) {
		claim.Verbs = slices.DeleteFunc(slices.Clone(claim.Verbs), func(verb string) bool { return verb == reachOthers })
	}
	return claim
}

// Needs returns a program's claims. Those on kinds that it reads or adopts are wide.
func Needs(program *engine.Program) []v1alpha1.PermissionClaim {
	claims := slices.Clone(program.Claims)
	for i, claim := range claims {
		if uses(program, claim, reachesOthers) {
			claims[i] = Wide(claim)
		}
	}
	return claims
}

func reachesOthers(node *engine.Node) bool {
	return node.External || node.ConflictPolicy == v1alpha1.ConflictAdopt
}

func uses(program *engine.Program, claim v1alpha1.PermissionClaim, matches func(*engine.Node) bool) bool {
	for i := range program.Nodes {
		if node := &program.Nodes[i]; node.Target == v1alpha1.TargetConsumer && node.GVR.GroupResource() == claim.GroupResource() && matches(node) {
			return true
		}
	}
	return false
}
