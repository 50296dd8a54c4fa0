package setupcheck

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"
	authorizationv1 "k8s.io/api/authorization/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// parallelReviews keeps a hundred reviews quick over a slow link, and is little load for kcp.
const parallelReviews = 8

const otherUser = " If krop's user has another name, give --krop-user to both commands."

// right is one verb on one resource. kcp denies all of them to a user who may not access the workspace.
type right = authorizationv1.ResourceAttributes

func (a *attempt) checkOwnRights(ctx context.Context) Outcome {
	for _, in := range []struct{ workspace, manifest string }{{a.Home, manifests.ServerRights}, {rootWorkspace, manifests.ShardRights}} {
		missing, err := a.missingRights(ctx, in.workspace, in.manifest)
		if err != nil {
			return unable("create SubjectAccessReviews in "+in.workspace, err)
		}
		missing = slices.DeleteFunc(missing, a.isForOtherSlices)
		if len(missing) > 0 {
			return failed("in "+in.workspace+", "+a.describe(missing), a.bootstrapAdvice()+otherUser)
		}
	}
	return passed(fmt.Sprintf("the user %q has its rights in %s and root", a.KropUser, a.Home))
}

// missingRights are those of a manifest's roles that kcp denies to krop's user.
func (a *attempt) missingRights(ctx context.Context, workspace, manifest string) ([]right, error) {
	rights, err := rightsIn(manifest)
	if err != nil {
		return nil, err
	}
	reviews, ctx := errgroup.WithContext(ctx)
	reviews.SetLimit(parallelReviews)
	denied := make([]right, len(rights))
	for i, each := range rights {
		if each.Verb == advice.VerbImpersonate {
			each.Name = a.KropUser
		}
		reviews.Go(func() error {
			got, err := review(ctx, a, workspace, "/apis/authorization.k8s.io/v1/subjectaccessreviews", authorizationv1.SubjectAccessReview{
				Spec: authorizationv1.SubjectAccessReviewSpec{User: a.KropUser, Groups: []string{user.AllAuthenticated}, ResourceAttributes: &each},
			})
			if !got.Status.Allowed {
				denied[i] = each
			}
			return err
		})
	}
	if err := reviews.Wait(); err != nil {
		return nil, err
	}
	return slices.DeleteFunc(denied, func(r right) bool { return r == right{} }), nil
}

// isDenied says that the user who runs the check lacks a right on blueprints, which explains a 403.
func (a *attempt) isDenied(ctx context.Context, workspace, verb string) bool {
	got, err := review(ctx, a, workspace, "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews", authorizationv1.SelfSubjectAccessReview{
		Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &right{Verb: verb, Group: v1alpha1.GroupVersion.Group, Resource: blueprints}},
	})
	return err == nil && !got.Status.Allowed
}

func rightsIn(manifest string) (rights []right, _ error) {
	objects, err := manifests.Objects(manifest)
	if err != nil {
		return nil, err
	}
	for _, object := range objects {
		var role rbacv1.ClusterRole // other kinds have no rules
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object.Object, &role); err != nil {
			return nil, fmt.Errorf("manifest %s: %w", manifest, err)
		}
		for _, rule := range role.Rules {
			rights = append(rights, rightsOf(rule)...)
		}
	}
	return rights, nil
}

func rightsOf(rule rbacv1.PolicyRule) (rights []right) {
	if len(rule.ResourceNames) == 0 {
		rule.ResourceNames = []string{""}
	}
	for _, group := range rule.APIGroups {
		for _, resource := range rule.Resources {
			resource, subresource, _ := strings.Cut(resource, "/")
			for _, name := range rule.ResourceNames {
				for _, verb := range rule.Verbs {
					rights = append(rights, right{Verb: verb, Group: group, Resource: resource, Subresource: subresource, Name: name})
				}
			}
		}
	}
	return rights
}

func (a *attempt) describe(missing []right) string {
	first := missing[0]
	resource := path.Join(schema.GroupResource{Group: first.Group, Resource: first.Resource}.String(), first.Subresource)
	text := fmt.Sprintf("the user %q lacks the verb %q on %s", a.KropUser, first.Verb, resource)
	if len(missing) > 1 {
		text += ", and " + v1alpha1.Count(len(missing)-1, "other right")
	}
	return text
}
