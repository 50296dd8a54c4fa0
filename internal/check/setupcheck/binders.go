package setupcheck

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strings"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/kcp"
	"go.opendefense.cloud/krop/pkg/message/quote"
)

const (
	rbacPath = "/apis/rbac.authorization.k8s.io/v1"
	// binderBinding is the ClusterRoleBinding that krop bootstrap --bind-group writes.
	binderBinding = "krop-binder"
)

// binders finds out whether everybody may bind krop's export, and so become a provider. It reads the roles of krop's workspace.
// A SubjectAccessReview would deny a user who may not enter that workspace, but kcp needs no such right for a binding.
type binders struct{ attempt *attempt }

// warnAfter adds the warning to the outcome of a step, so that the report keeps its released rows.
func (b binders) warnAfter(check func(context.Context) Outcome) func(context.Context) Outcome {
	return func(ctx context.Context) Outcome {
		outcome := check(ctx)
		if outcome.Result != Failed {
			outcome.Warning = strings.TrimSpace(outcome.Warning + " " + b.warning(ctx))
		}
		return outcome
	}
}

func (b binders) warning(ctx context.Context) string {
	open, err := b.openBindings(ctx)
	if err != nil {
		return "Cannot tell whether everybody may become a provider: " + quoted(err)
	}
	if len(open) == 0 {
		return ""
	}
	warning := "Everybody may become a provider. This matters with a shared host, where all providers have krop's rights."
	for _, name := range open {
		if name == binderBinding {
			warning += " Name the providers' group: add --bind-group to your krop bootstrap, or set the chart's bootstrap.bindGroups."
		} else {
			warning += fmt.Sprintf(" Remove %s from the ClusterRoleBinding %q in %s.", user.AllAuthenticated, quote.Text(name), b.attempt.Home)
		}
	}
	return warning
}

// openBindings are the names of the ClusterRoleBindings that let all users bind krop's export.
func (b binders) openBindings(ctx context.Context) (names []string, _ error) {
	bindings, err := get[rbacv1.ClusterRoleBindingList](ctx, b.attempt, b.attempt.Home, rbacPath+"/clusterrolebindings")
	if err != nil {
		return nil, err
	}
	for _, binding := range bindings.Items {
		if !slices.ContainsFunc(binding.Subjects, kcp.IsEverybody) {
			continue
		}
		grants, err := b.grantsBind(ctx, binding.RoleRef.Name)
		if err != nil {
			return nil, err
		}
		if grants {
			names = append(names, binding.Name)
		}
	}
	return names, nil
}

func (b binders) grantsBind(ctx context.Context, roleName string) (bool, error) {
	role, err := get[rbacv1.ClusterRole](ctx, b.attempt, b.attempt.Home, rbacPath+"/clusterroles/"+url.PathEscape(roleName))
	if apierrors.IsNotFound(err) {
		return roleName == "cluster-admin", nil // kcp has that role outside the workspace
	}
	return slices.ContainsFunc(role.Rules, allowsBind), err
}

func allowsBind(rule rbacv1.PolicyRule) bool {
	covers := func(values []string, wanted string) bool {
		return slices.Contains(values, wanted) || slices.Contains(values, "*")
	}
	isOfExports := covers(rule.APIGroups, apiExports.Group) && covers(rule.Resources, apiExports.Resource)
	hasName := len(rule.ResourceNames) == 0 || slices.Contains(rule.ResourceNames, kcp.HomeExport)
	return isOfExports && hasName && covers(rule.Verbs, "bind")
}
