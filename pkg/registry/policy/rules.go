package policy

import (
	"cmp"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strings"

	v1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/admission/plugin/webhook"
	"k8s.io/utils/ptr"
)

// rules are those of a workspace, or of one of its APIs. Immutable once they are read.
type rules struct {
	mutatingPolicies   []*v1.MutatingAdmissionPolicy
	mutatingBindings   []*v1.MutatingAdmissionPolicyBinding
	validatingPolicies []*v1.ValidatingAdmissionPolicy
	validatingBindings []*v1.ValidatingAdmissionPolicyBinding
	mutatingWebhooks   []*v1.MutatingWebhookConfiguration
	validatingWebhooks []*v1.ValidatingWebhookConfiguration

	params map[v1.ParamKind]paramResource
	// addresses are those of the webhooks, by host:port.
	addresses map[string]addressState
	// namesUsers is the answer of Config.NamesUsers.
	namesUsers bool
}

func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(each T) bool { return !keep(each) })
}

// about returns the rules that may match requests for a resource. The plugins decide whether they do.
func (r *rules) about(resource schema.GroupResource) *rules {
	names := func(rule v1.RuleWithOperations) bool { return namesResource(rule.Rule, resource) }
	constrains := func(match *v1.MatchResources) bool {
		return match == nil || len(match.ResourceRules) == 0 ||
			slices.ContainsFunc(match.ResourceRules, func(rule v1.NamedRuleWithOperations) bool { return names(rule.RuleWithOperations) })
	}
	own := r.withWebhooks(func(rules []v1.RuleWithOperations, _ v1.WebhookClientConfig) bool {
		return slices.ContainsFunc(rules, names)
	})
	own.mutatingPolicies = filter(r.mutatingPolicies, func(policy *v1.MutatingAdmissionPolicy) bool {
		return constrains(policy.Spec.MatchConstraints) && len(r.mutatingBindingsOf(policy.Name)) > 0
	})
	own.validatingPolicies = filter(r.validatingPolicies, func(policy *v1.ValidatingAdmissionPolicy) bool {
		return constrains(policy.Spec.MatchConstraints) && len(r.validatingBindingsOf(policy.Name)) > 0
	})
	return own
}

func namesResource(rule v1.Rule, resource schema.GroupResource) bool {
	return (slices.Contains(rule.APIGroups, "*") || slices.Contains(rule.APIGroups, resource.Group)) &&
		slices.ContainsFunc(rule.Resources, func(path string) bool {
			name, _, _ := strings.Cut(path, "/")
			return name == "*" || name == resource.Resource
		})
}

func (r *rules) mutatingBindingsOf(policy string) []*v1.MutatingAdmissionPolicyBinding {
	return filter(r.mutatingBindings, func(binding *v1.MutatingAdmissionPolicyBinding) bool { return binding.Spec.PolicyName == policy })
}

func (r *rules) validatingBindingsOf(policy string) []*v1.ValidatingAdmissionPolicyBinding {
	return filter(r.validatingBindings, func(binding *v1.ValidatingAdmissionPolicyBinding) bool { return binding.Spec.PolicyName == policy })
}

// withWebhooks returns a copy that has only some of the webhooks.
func (r *rules) withWebhooks(keep func([]v1.RuleWithOperations, v1.WebhookClientConfig) bool) *rules {
	own := *r
	own.mutatingWebhooks, own.validatingWebhooks = nil, nil
	for _, each := range r.mutatingWebhooks {
		if kept := filter(each.Webhooks, func(hook v1.MutatingWebhook) bool { return keep(hook.Rules, hook.ClientConfig) }); len(kept) > 0 {
			own.mutatingWebhooks = append(own.mutatingWebhooks, &v1.MutatingWebhookConfiguration{ObjectMeta: each.ObjectMeta, Webhooks: kept})
		}
	}
	for _, each := range r.validatingWebhooks {
		if kept := filter(each.Webhooks, func(hook v1.ValidatingWebhook) bool { return keep(hook.Rules, hook.ClientConfig) }); len(kept) > 0 {
			own.validatingWebhooks = append(own.validatingWebhooks, &v1.ValidatingWebhookConfiguration{ObjectMeta: each.ObjectMeta, Webhooks: kept})
		}
	}
	return &own
}

// count is the number of policies and webhooks.
func (r *rules) count() int {
	return len(r.mutatingPolicies) + len(r.validatingPolicies) + len(r.webhooks())
}

func (r *rules) webhooks() (all []webhook.WebhookAccessor) {
	for _, each := range r.mutatingWebhooks {
		for i := range each.Webhooks {
			all = append(all, webhook.NewMutatingWebhookAccessor("", each.Name, &each.Webhooks[i]))
		}
	}
	for _, each := range r.validatingWebhooks {
		for i := range each.Webhooks {
			all = append(all, webhook.NewValidatingWebhookAccessor("", each.Name, &each.Webhooks[i]))
		}
	}
	return all
}

func (r *rules) refusedWebhooks() []webhook.WebhookAccessor {
	return filter(r.webhooks(), func(hook webhook.WebhookAccessor) bool { return r.stateOf(hook.GetClientConfig()).isRefused })
}

func (r *rules) stateOf(client v1.WebhookClientConfig) addressState {
	return r.addresses[addressOf(client)]
}

// isUnsettled says that something is missing whose arrival no watch shows.
func (r *rules) isUnsettled() bool {
	return slices.ContainsFunc(r.paramKinds(), func(kind v1.ParamKind) bool { return r.params[kind].problem != "" }) ||
		slices.ContainsFunc(r.webhooks(), func(hook webhook.WebhookAccessor) bool { return !r.stateOf(hook.GetClientConfig()).isCertain })
}

func (r *rules) paramKinds() (kinds []v1.ParamKind) {
	add := func(kind *v1.ParamKind) {
		if kind != nil && !slices.Contains(kinds, *kind) {
			kinds = append(kinds, *kind)
		}
	}
	for _, policy := range r.mutatingPolicies {
		add(policy.Spec.ParamKind)
	}
	for _, policy := range r.validatingPolicies {
		add(policy.Spec.ParamKind)
	}
	return kinds
}

// addressOf is the host:port that the plugins dial.
func addressOf(client v1.WebhookClientConfig) string {
	const httpsPort = 443
	if service := client.Service; service != nil {
		return fmt.Sprintf("%s.%s.svc:%d", service.Name, service.Namespace, ptr.Deref(service.Port, httpsPort))
	}
	parsed, err := url.Parse(ptr.Deref(client.URL, ""))
	if err != nil {
		return ""
	}
	return net.JoinHostPort(parsed.Hostname(), cmp.Or(parsed.Port(), fmt.Sprint(httpsPort)))
}
