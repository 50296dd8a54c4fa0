package policy

import (
	"context"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/rest"
)

// Find returns the policy bindings and webhook configurations of a workspace that may apply to a resource, as kubectl's kind/name.
func Find(ctx context.Context, workspace *rest.Config, resource schema.GroupResource) (names []string, err error) {
	read, err := listRules(ctx, workspace)
	if err != nil {
		return nil, err
	}
	own := read.rules.about(resource)
	for _, policy := range own.mutatingPolicies {
		for _, binding := range own.mutatingBindingsOf(policy.Name) {
			names = append(names, "mutatingadmissionpolicybinding/"+binding.Name)
		}
	}
	for _, policy := range own.validatingPolicies {
		for _, binding := range own.validatingBindingsOf(policy.Name) {
			names = append(names, "validatingadmissionpolicybinding/"+binding.Name)
		}
	}
	for _, each := range own.mutatingWebhooks {
		names = append(names, "mutatingwebhookconfiguration/"+each.Name)
	}
	for _, each := range own.validatingWebhooks {
		names = append(names, "validatingwebhookconfiguration/"+each.Name)
	}
	return names, nil
}
