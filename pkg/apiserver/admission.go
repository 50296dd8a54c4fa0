package apiserver

import (
	"context"
	"errors"

	"k8s.io/apiserver/pkg/admission"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/klog/v2"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/policy"
)

// admission returns the provider's policies and webhooks for a request; nil if there are none.
func (a access) admission(ctx context.Context, served *registry.Served, verb string) (admission.Interface, error) {
	if verb == "get" || verb == "list" || verb == "watch" {
		return nil, nil
	}
	who := callerFrom(ctx)
	admit, err := a.policies.For(ctx, policy.Request{
		Served: served, Consumer: routeFrom(ctx).cluster, User: who.author(), ViaShard: who.isShard(),
		// Expressions ask without the request's context.
		Authorizer: authorizer.AuthorizerFunc(func(_ context.Context, attributes authorizer.Attributes) (authorizer.Decision, string, error) {
			decision, err := decide(ctx, a.reviewer, &caller{Info: attributes.GetUser()}, attributes)
			return decision, "", err
		}),
	})
	if err != nil && (verb == "delete" || verb == "deletecollection") {
		return rejectEach{err}, nil
	}
	return admit, err
}

// rejectEach fails a deletion only if it finds an object. kcp deletes the collection of every kind before it removes a namespace.
type rejectEach struct{ err error }

var _ admission.ValidationInterface = rejectEach{}

// Handles implements admission.Interface.
func (rejectEach) Handles(admission.Operation) bool { return true }

// Validate implements admission.ValidationInterface.
func (r rejectEach) Validate(context.Context, admission.Attributes, admission.ObjectInterfaces) error {
	return r.err
}

// authorizeAuthor decides whether the user of a shard may create by an apply: the shard has only authorized the verb patch. If the
// user is unknown or the workspace can't be asked, that has to be enough, or nobody could apply a new object.
func (a access) authorizeAuthor(ctx context.Context, attributes authorizer.Attributes) (authorizer.Decision, string, error) {
	author, reviewer := callerFrom(ctx).author(), a.reviewer
	if author == nil {
		return authorizer.DecisionAllow, "", nil
	}
	if blueprint, known := a.catalog.OwnerOf(routeFrom(ctx).export); known && blueprint == "" {
		reviewer = a.providerReviewer
	}
	budget.ReleaseCPUSlot(ctx)
	decision, err := decide(ctx, reviewer, &caller{Info: author}, attributes)
	if errors.Is(err, errUnreviewable) {
		return authorizer.DecisionAllow, "", nil
	}
	return decision, "kcp asks for user " + author.GetName() + ", who needs the verb create to apply a new object", err
}

var errUnreviewable = errors.New("the workspace has not accepted the claim on access reviews")

// decide asks the workspace of the request what a user may do.
func decide(ctx context.Context, reviewer Reviewer, who *caller, attributes authorizer.Attributes) (authorizer.Decision, error) {
	if reviewer == nil {
		return authorizer.DecisionNoOpinion, errUnreviewable
	}
	found := routeFrom(ctx)
	answer, err := reviewer.Review(ctx, found.export, found.cluster, reviewSpec(who, attributes))
	switch {
	case unreviewable(err):
		return authorizer.DecisionNoOpinion, errUnreviewable
	case err != nil:
		klog.FromContext(ctx).Error(err, "Access could not be reviewed", "export", found.export, "cluster", found.cluster)
		return authorizer.DecisionNoOpinion, unavailable("access can't be reviewed in the workspace now")
	case !answer.Allowed || answer.Denied:
		return authorizer.DecisionDeny, nil
	}
	return authorizer.DecisionAllow, nil
}
