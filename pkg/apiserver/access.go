package apiserver

import (
	"context"
	"errors"
	"net/http"

	authorizationv1 "k8s.io/api/authorization/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apiserver/pkg/audit"
	"k8s.io/apiserver/pkg/authorization/authorizer"
	"k8s.io/apiserver/pkg/endpoints/filters"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/registry/policy"
)

// Audit annotations, since withRoute strips both from the path.
const (
	auditExport  = "krop.opendefense.cloud/export"
	auditCluster = "krop.opendefense.cloud/cluster"
)

// auditUser is the audit annotation for whom a shard asks. The event's own user is the shard.
const auditUser = "krop.opendefense.cloud/user"

// auditAskedFor records the user only if the shard itself has named it. Shards of kcp v0.32 pass on any name that the client sends.
func (a access) auditAskedFor(ctx context.Context, who *caller) {
	if who.isShard() && who.askedFor != nil && a.kcp.IsKnownToNameUsers() {
		audit.AddAuditAnnotation(ctx, auditUser, who.askedFor.GetName())
	}
}

// userName is empty unless it is certain who asks.
func (a access) userName(ctx context.Context) string {
	who := callerFrom(ctx)
	if who.isShard() && !a.kcp.IsKnownToNameUsers() {
		return ""
	}
	if author := who.author(); author != nil {
		return author.GetName()
	}
	return ""
}

// directAccess says what a user needs who doesn't go through kcp.
const directAccess = "that takes the right to do so in the workspace, and an APIBinding there that accepts the permission claim " +
	"{group: authorization.k8s.io, resource: subjectaccessreviews, verbs: [create]}"

// access checks that the export is served, and that the consumer's workspace has bound it. For users who don't come through kcp, it
// asks the workspace instead whether the user may make this request (SubjectAccessReview).
type access struct {
	catalog  *registry.Catalog
	bindings Bindings
	reviewer Reviewer
	kcp      Kcp

	providerReviewer Reviewer
	policies         *policy.Enforcer
}

// check returns the kind that is served to the caller, or a Status.
func (a access) check(r *http.Request) (*registry.Served, error) {
	ctx := r.Context()
	found, who := routeFrom(ctx), callerFrom(ctx)
	audit.AddAuditAnnotations(ctx, auditExport, found.export.String(), auditCluster, found.cluster.String())
	a.auditAskedFor(ctx, who)
	attributes, err := filters.GetAuthorizerAttributes(ctx)
	if err != nil {
		return nil, apierrors.NewInternalError(err)
	}
	served, err := a.served(ctx, attributes)
	if err != nil {
		return nil, err
	}
	if who.isShard() || who.trust == trustTicket { // a shard has authorized the user
		err = a.bound(ctx)
	} else { // kcp answers reviews only where there is a binding
		err = a.review(ctx, attributes)
	}
	if err != nil {
		return nil, err
	}
	return served, nil
}

func (a access) served(ctx context.Context, attributes authorizer.Attributes) (*registry.Served, error) {
	found, who := routeFrom(ctx), callerFrom(ctx)
	served, ok := a.catalog.Lookup(found.export)
	switch {
	case ok && who.isShard() && !isVouched(ctx): // it has come since withAddress looked
		return nil, unavailable("the export's blueprint is still being loaded; see its conditions")
	case ok:
		return served, nil
	case !a.catalog.Synced():
		return nil, unavailable("the blueprints are still being loaded")
	case who.trust == trustTicket: // the replica that has issued it may be ahead
		return nil, unavailable("the export is not served here now")
	case !who.isShard():
		return nil, denied(who, attributes)
	case a.catalog.Loading(found.export):
		return nil, unavailable("the export's blueprint is still being loaded; see its conditions")
	default:
		return nil, notFound("no such export")
	}
}

// bound checks that the workspace has a binding to the export. It doesn't answer 404, which means that an object is gone.
func (a access) bound(ctx context.Context) error {
	found := routeFrom(ctx)
	if found.wildcard() {
		return nil
	}
	bound, known := a.bindings.Bound(ctx, found.export, found.cluster)
	if !known {
		return unavailable("the bindings of the export are still being loaded")
	}
	if !bound {
		return forbidden("the logical cluster %q has no binding to the APIExport %q", found.cluster, found.export.Name)
	}
	return nil
}

// review asks the workspace whether the user may do this.
func (a access) review(ctx context.Context, attributes authorizer.Attributes) error {
	who := callerFrom(ctx)
	decision, err := decide(ctx, a.reviewer, who, attributes)
	if decision == authorizer.DecisionDeny || errors.Is(err, errUnreviewable) {
		return denied(who, attributes)
	}
	return err
}

// unreviewable says whether no review is possible in the workspace: it has no binding that accepts the claim (403), or the
// export doesn't make the claim (404).
func unreviewable(err error) bool { return apierrors.IsForbidden(err) || plane.IsNotServed(err) }

// denied is the error for users who don't come through kcp. It is the same for every reason, so that it doesn't reveal which
// exports exist and who has bound them.
func denied(who *caller, attributes authorizer.Attributes) error {
	denial := forbidden("user %q cannot %s %s without going through kcp: %s", who.GetName(), attributes.GetVerb(), target(attributes), directAccess)
	denial.ErrStatus.Details = &metav1.StatusDetails{Causes: []metav1.StatusCause{{Type: v1alpha1.CauseTypeNotFromShard}}}
	return denial
}

// Authorize implements authorizer.Authorizer. Handlers ask it whether an apply may create the object.
func (a access) Authorize(ctx context.Context, attributes authorizer.Attributes) (authorizer.Decision, string, error) {
	if callerFrom(ctx).isShard() {
		return a.authorizeAuthor(ctx, attributes)
	}
	if err := a.review(ctx, attributes); err != nil {
		return authorizer.DecisionDeny, err.Error(), nil
	}
	return authorizer.DecisionAllow, "", nil
}

func target(attributes authorizer.Attributes) string {
	if !attributes.IsResourceRequest() {
		return "path " + attributes.GetPath()
	}
	resource := attributes.GetResource()
	if subresource := attributes.GetSubresource(); subresource != "" {
		resource += "/" + subresource
	}
	return resource + "." + attributes.GetAPIGroup()
}

func reviewSpec(who *caller, attributes authorizer.Attributes) authorizationv1.SubjectAccessReviewSpec {
	spec := authorizationv1.SubjectAccessReviewSpec{
		User:   who.GetName(),
		UID:    who.GetUID(),
		Groups: who.GetGroups(),
		Extra:  map[string]authorizationv1.ExtraValue{},
	}
	for key, values := range who.GetExtra() {
		spec.Extra[key] = values
	}
	if !attributes.IsResourceRequest() {
		spec.NonResourceAttributes = &authorizationv1.NonResourceAttributes{Path: attributes.GetPath(), Verb: attributes.GetVerb()}
		return spec
	}
	spec.ResourceAttributes = &authorizationv1.ResourceAttributes{
		Namespace:   attributes.GetNamespace(),
		Verb:        attributes.GetVerb(),
		Group:       attributes.GetAPIGroup(),
		Version:     attributes.GetAPIVersion(),
		Resource:    attributes.GetResource(),
		Subresource: attributes.GetSubresource(),
		Name:        attributes.GetName(),
	}
	return spec
}
