package offerings

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/engine/claimscope"
)

// rejects decides the answer to the claim on a resource. A name counts more than *, and * more than an earlier answer.
func (o Options) rejects(resource string, earlier sets.Set[string]) bool {
	for _, name := range append(namesOf(resource), "*") {
		if slices.Contains(o.Reject, name) {
			return true
		}
		if slices.Contains(o.Accept, name) {
			return false
		}
	}
	return earlier.Has(resource)
}

// namesOf returns what a user may call a claimed resource. Only the core groups may be left out: secrets must not accept another kind.
func namesOf(resource string) []string {
	return []string{resource, strings.TrimSuffix(resource, ".core.kcp.io")}
}

// rejectedIn goes by resource, so that a provider can't end a rejection by claiming another identity.
func rejectedIn(binding *unstructured.Unstructured) sets.Set[string] {
	rejected := sets.New[string]()
	answers, _ := answersOf(binding)
	for _, answer := range answers {
		if answer.State != "Accepted" {
			rejected.Insert(answer.groupResource().String())
		}
	}
	return rejected
}

// inheritedRejections are those of the other bindings to the export, for a new binding.
func inheritedRejections(binding *unstructured.Unstructured, others []unstructured.Unstructured) sets.Set[string] {
	rejected := sets.New[string]()
	if binding.GetUID() != "" {
		return rejected
	}
	for i := range others {
		if bindingOf(&others[i]).export == bindingOf(binding).export {
			rejected = rejected.Union(rejectedIn(&others[i]))
		}
	}
	return rejected
}

// unrequested warns of answers that the options don't explain: rejections that stay or match nothing, and narrow claims that are widened.
func (s Step) unrequested(options Options) (warnings []string) {
	var kept []string
	unclaimed := sets.New(options.Reject...).Delete("*")
	rejected := rejectedIn(s.wanted)
	for _, claim := range s.asked.claims {
		unclaimed.Delete(namesOf(claim.GroupResource().String())...)
		if resource := claim.GroupResource().String(); rejected.Has(resource) && !options.rejects(resource, nil) {
			kept = append(kept, resource)
		}
	}
	if len(unclaimed) > 0 && len(s.asked.claims) > 0 {
		warnings = append(warnings, fmt.Sprintf("--reject has no effect for %q: this API has no such claim", strings.Join(sets.List(unclaimed), ",")))
	}
	if len(kept) > 0 {
		warnings = append(warnings, "claims that you have rejected stay rejected; to accept them, run krop bind with --accept="+strings.Join(kept, ","))
	}
	for _, before := range acceptedIn(s.before) {
		after := acceptedIn(s.wanted).selectorOf(before.claimedAPI)
		isWidened := claimscope.IsOwn(before.Selector.LabelSelector) && after != nil && after.MatchAll
		if isWidened && options.Claims != ClaimsAll {
			warnings = append(warnings, fmt.Sprintf("this widens the claim to all %s in your workspace, since the API now needs more than its own", before.groupResource()))
		}
	}
	return warnings
}
