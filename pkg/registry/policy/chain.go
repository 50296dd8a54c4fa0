package policy

import (
	"context"
	"sync"

	v1 "k8s.io/api/admissionregistration/v1"
	"k8s.io/apiserver/pkg/admission/plugin/policy/mutating"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"
	"k8s.io/apiserver/pkg/admission/plugin/webhook"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// chain has the compiled rules of one API, for all of its consumers. Safe for concurrent use.
type chain struct {
	rules   *rules
	isEmpty bool
	// skipped are the webhooks that are not allowed, if the blueprint is older than their support.
	skipped  []webhook.WebhookAccessor
	webhooks *webhookPool

	compiling  sync.Mutex
	mutating   []mutating.PolicyHook
	validating []validating.PolicyHook
}

func newChain(own *rules, isOlder bool, guard dialer.Dialer) *chain {
	c := &chain{rules: own, isEmpty: own.count() == 0}
	if isOlder {
		c.skipped = own.refusedWebhooks()
		c.rules = own.withWebhooks(func(_ []v1.RuleWithOperations, client v1.WebhookClientConfig) bool {
			return !own.stateOf(client).isRefused
		})
	}
	c.webhooks = &webhookPool{rules: c.rules, guard: guard, idle: make(chan *webhookPlugins, maxIdlePlugins)}
	return c
}

// compile compiles the policies that are not compiled yet, each in a CPU slot of its own. Once it has succeeded, they may be read.
func (c *chain) compile(ctx context.Context, tenant string) error {
	c.compiling.Lock()
	defer c.compiling.Unlock()
	for _, policy := range c.rules.mutatingPolicies[len(c.mutating):] {
		compiled, err := inSlot(ctx, tenant, compileMutating, policy)
		if err != nil {
			return err
		}
		c.mutating = append(c.mutating, mutating.PolicyHook{Policy: policy, Bindings: c.rules.mutatingBindingsOf(policy.Name), Evaluator: compiled})
	}
	for _, policy := range c.rules.validatingPolicies[len(c.validating):] {
		compiled, err := inSlot(ctx, tenant, compileValidating, policy)
		if err != nil {
			return err
		}
		c.validating = append(c.validating, validating.PolicyHook{Policy: policy, Bindings: c.rules.validatingBindingsOf(policy.Name), Evaluator: compiled})
	}
	return nil
}

func inSlot[P, E any](ctx context.Context, tenant string, compile func(P) (E, error), policy P) (compiled E, err error) {
	release, err := budget.CPU.Acquire(ctx, tenant)
	if err != nil {
		return compiled, err
	}
	defer release()
	return compile(policy)
}
