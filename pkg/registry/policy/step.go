package policy

import (
	"context"
	"fmt"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/managedfields"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/admission/plugin/policy/generic"
	"k8s.io/apiserver/pkg/admission/plugin/policy/matching"
	"k8s.io/apiserver/pkg/admission/plugin/policy/mutating"
	"k8s.io/apiserver/pkg/admission/plugin/policy/validating"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// policyTimeout bounds all policies of a step together. Kubernetes bounds only the cost of each binding.
const policyTimeout = 10 * time.Second

// step is the mutation or the validation of one object: first policies, then webhooks, as in kube-apiserver.
type step struct {
	*admitter
	ctx        context.Context // for the calls that the plugins make without one
	attributes admission.Attributes
	objects    admission.ObjectInterfaces
	// failure is that of a read which a rule has needed.
	failure error
	turn    turn
}

func (s *step) mutate() error {
	if s.attributes.GetOperation() != admission.Delete {
		hooks := slices.Clone(s.chain.mutating)
		for i, hook := range hooks {
			hooks[i].ParamInformer, hooks[i].ParamScope, hooks[i].ConfigurationError = s.params(hook.Policy.Spec.ParamKind)
		}
		if err := dispatch(s, mutating.NewDispatcher(s, s.matcher(), fieldTypes{s.request.Served.Kind}), hooks); err != nil {
			return err
		}
	}
	if len(s.chain.rules.mutatingWebhooks) == 0 {
		return nil
	}
	return s.chain.webhooks.lend(s, func(plugins *webhookPlugins) error { return plugins.mutating.Admit(s.ctx, s.attributes, s.objects) })
}

func (s *step) validate() error {
	hooks := slices.Clone(s.chain.validating)
	for i, hook := range hooks {
		hooks[i].ParamInformer, hooks[i].ParamScope, hooks[i].ConfigurationError = s.params(hook.Policy.Spec.ParamKind)
	}
	err := dispatch(s, validating.NewDispatcher(s, generic.NewPolicyMatcher(s.matcher())), hooks)
	if err != nil || len(s.chain.rules.validatingWebhooks) == 0 {
		return err
	}
	return s.chain.webhooks.lend(s, func(plugins *webhookPlugins) error {
		return plugins.validating.Validate(s.ctx, s.attributes, s.objects)
	})
}

func dispatch[H generic.Hook](s *step, dispatcher generic.Dispatcher[H], hooks []H) (err error) {
	if len(hooks) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, policyTimeout)
	defer cancel()
	s.turn = turn{ctx: ctx, core: s.core, consumer: s.request.Consumer}
	defer s.turn.end()
	if s.turn.begin(); ctx.Err() == nil {
		err = dispatcher.Dispatch(ctx, s.attributes, s.objects, hooks)
	}
	if ctx.Err() != nil {
		return apierrors.NewTimeoutError(fmt.Sprintf("the provider's admission policies did not finish in time; they have at most %s", policyTimeout), 0)
	}
	return err
}

// answer prefers a failed read to the rejection that it has caused: clients don't repeat a request that is called invalid.
func (s *step) answer(err error) error {
	if err != nil && s.failure != nil {
		return s.failure
	}
	return err
}

func (s *step) matcher() *matching.Matcher {
	return matching.NewMatcher(noNamespaces, namespaceClient{source: s})
}

func (s *step) plane(target v1alpha1.Target) (plane.Plane, error) {
	return s.config.Planes.For(s.ctx, target, s.request.Served.Export, s.request.Consumer)
}

// fieldTypes tell mutating policies how lists are merged. The provider's workspace doesn't serve the kind's OpenAPI.
type fieldTypes struct{ kind *kind.Kind }

// GetTypeConverter implements patch.TypeConverterManager.
func (f fieldTypes) GetTypeConverter(gvk schema.GroupVersionKind) managedfields.TypeConverter {
	if gvk.GroupKind() != f.kind.GVK().GroupKind() {
		return managedfields.NewDeducedTypeConverter() // a Scale
	}
	return f.kind.TypeConverter()
}

// Run implements patch.TypeConverterManager. The types never change.
func (fieldTypes) Run(context.Context) {}
