package policy

import (
	"context"
	"fmt"
	"sync"

	"github.com/kcp-dev/logicalcluster/v3"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/warning"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// unknownUser is who rules see if krop can't know the user. It has no groups and no rights.
const unknownUser = "system:krop:unknown"

// Request is a write of instances.
type Request struct {
	Served   *registry.Served
	Consumer logicalcluster.Name
	// User is nil if nobody was named. ViaShard says that a shard has named it: before v0.33, a shard passes on what clients claim.
	User     user.Info
	ViaShard bool
	// Authorizer asks the consumer's workspace.
	Authorizer authorizer.Authorizer
}

// For returns the admission of one request; nil if there are no rules for it. Errors are for the client.
func (e *Enforcer) For(ctx context.Context, request Request) (admission.Interface, error) {
	if e == nil || request.Served.Program == nil {
		return nil, nil
	}
	p := e.provider(request.Served.Export.Cluster)
	if p == nil {
		return nil, registry.TryAgain(errUnread.Error())
	}
	found, err := p.chainOf(ctx, request.Served.Blueprint())
	if found == nil {
		return nil, err
	}
	if err := found.compile(ctx, p.cluster.String()); err != nil {
		return nil, registry.Refused(err)
	}
	for _, hook := range found.skipped {
		warning.AddWarning(ctx, "", fmt.Sprintf("the provider's webhook %q is skipped: %v", hook.GetName(), dialer.ErrNotAllowed))
	}
	if request.User == nil || request.ViaShard && !found.rules.namesUsers {
		request.User = &user.DefaultInfo{Name: unknownUser}
	}
	return &admitter{config: e.config, chain: found, core: p.core, request: request}, nil
}

// admitter is the admission of one request.
type admitter struct {
	config  Config
	chain   *chain
	core    *budget.FairSemaphore
	request Request

	namespaceOnce   sync.Once
	namespaceObject *corev1.Namespace
	namespaceErr    error
}

var (
	_ admission.MutationInterface   = &admitter{}
	_ admission.ValidationInterface = &admitter{}
)

// Handles implements admission.Interface.
func (*admitter) Handles(admission.Operation) bool { return true }

// Admit implements admission.MutationInterface. If a rule asks for it, all get a second turn.
func (a *admitter) Admit(ctx context.Context, attributes admission.Attributes, objects admission.ObjectInterfaces) error {
	if len(a.chain.mutating)+len(a.chain.rules.mutatingWebhooks) == 0 {
		return nil
	}
	instance, isInstance := attributes.GetObject().(*unstructured.Unstructured)
	if isInstance { // rules tell consumers apart by it, and the store sets it only later
		v1alpha1.Annotate(instance, v1alpha1.AnnotationCluster, a.request.Consumer.String())
	}
	s := a.begin(ctx, attributes, objects)
	err := s.mutate()
	if again := attributes.GetReinvocationContext(); err == nil && again.ShouldReinvoke() {
		again.SetIsReinvoke()
		err = s.mutate()
	}
	if err != nil || !isInstance {
		return s.answer(err)
	}
	if err := registry.CheckSize(a.config.Limits, budget.InstanceBytes, instance); err != nil {
		return err
	}
	return registry.Refused(budget.ReacquireCPUSlot(ctx)) // for validation
}

// Validate implements admission.ValidationInterface.
func (a *admitter) Validate(ctx context.Context, attributes admission.Attributes, objects admission.ObjectInterfaces) error {
	s := a.begin(ctx, attributes, objects)
	return s.answer(s.validate())
}

func (a *admitter) begin(ctx context.Context, attributes admission.Attributes, objects admission.ObjectInterfaces) *step {
	budget.ReleaseCPUSlot(ctx) // rules wait for other servers, and for the provider's core
	return &step{admitter: a, ctx: ctx, attributes: asUser{attributes, a.request.User}, objects: a.request.Served.Kind.ForAdmission(objects)}
}

// Authorize implements authorizer.Authorizer, for the variable authorizer of expressions.
func (s *step) Authorize(ctx context.Context, attributes authorizer.Attributes) (authorizer.Decision, string, error) {
	if attributes.GetUser().GetName() == unknownUser {
		return authorizer.DecisionNoOpinion, "kcp doesn't tell krop who the user is", nil
	}
	defer s.turn.pause()()
	return s.request.Authorizer.Authorize(ctx, attributes)
}

// asUser replaces the caller, which is usually a shard.
type asUser struct {
	admission.Attributes
	user user.Info
}

// GetUserInfo implements admission.Attributes.
func (a asUser) GetUserInfo() user.Info { return a.user }
