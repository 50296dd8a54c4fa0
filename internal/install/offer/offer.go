// Package offer lets groups find and bind the blueprints of a provider's workspace, for krop prepare --offer-to.
//
// The groups get one ClusterRole, which aggregates the EXPORT:bind role of each blueprint. So it covers later blueprints and no other
// export, and the server needs no right to change roles.
package offer

import (
	"context"
	"crypto/sha256"
	"fmt"
	"regexp"
	"slices"
	"time"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	rbacclient "k8s.io/client-go/kubernetes/typed/rbac/v1"
	"k8s.io/client-go/rest"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/wire"
	"go.opendefense.cloud/krop/pkg/message/progress"
)

const (
	offerRole   = "krop-offer"
	catalogRole = "krop-catalog"
	// aggregationPoll is about as long as kcp takes to aggregate roles.
	aggregationPoll = 100 * time.Millisecond
)

// awkward is what the name of an object can't have, or a shell would read.
var awkward = regexp.MustCompile(`[^A-Za-z0-9:._@-]`)

// BindingName names the ClusterRoleBinding of a group. Each has its own, so that no run changes another one's offer.
func BindingName(group string) string {
	if awkward.MatchString(group) {
		group = fmt.Sprintf("%s-%.4x", awkward.ReplaceAllString(group, "-"), sha256.Sum256([]byte(group)))
	}
	return offerRole + ":" + group
}

// To offers the blueprints of config's workspace to groups. It only adds, and reports what it has done about each object.
func To(ctx context.Context, config *rest.Config, groups []string, report func(object, outcome string)) error {
	client, err := rbacclient.NewForConfig(config)
	if err != nil {
		return err
	}
	w := workspace{client, report}
	for _, role := range roles() {
		if err := w.createRole(ctx, role); err != nil {
			return err
		}
	}
	if err := w.labelOlderRoles(ctx); err != nil {
		return err
	}
	for _, group := range groups {
		if err := w.grant(ctx, group); err != nil {
			return err
		}
	}
	defer progress.Step(ctx, "Waiting for kcp to fill the ClusterRole "+offerRole)()
	return wait.PollUntilContextCancel(ctx, aggregationPoll, true, func(ctx context.Context) (bool, error) {
		role, err := client.ClusterRoles().Get(ctx, offerRole, metav1.GetOptions{})
		return err == nil && len(role.Rules) > 0, err
	})
}

func roles() []*rbacv1.ClusterRole {
	offered := map[string]string{wire.LabelOffered: "true"}
	return []*rbacv1.ClusterRole{
		{
			ObjectMeta: metav1.ObjectMeta{Name: catalogRole, Labels: offered},
			Rules: []rbacv1.PolicyRule{
				{APIGroups: []string{"apis.kcp.io"}, Resources: []string{"apiexports"}, Verbs: []string{"get", "list"}},
				{NonResourceURLs: []string{"/"}, Verbs: []string{"access"}},
			},
		},
		{
			ObjectMeta:      metav1.ObjectMeta{Name: offerRole},
			AggregationRule: &rbacv1.AggregationRule{ClusterRoleSelectors: []metav1.LabelSelector{{MatchLabels: offered}}},
		},
	}
}

type workspace struct {
	rbac   rbacclient.RbacV1Interface
	report func(object, outcome string)
}

// createRole neither overwrites nor grants a role of that name that is the provider's own.
func (w workspace) createRole(ctx context.Context, wanted *rbacv1.ClusterRole) error {
	outcome := "created"
	role, err := w.rbac.ClusterRoles().Create(ctx, wanted, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		outcome = "unchanged"
		role, err = w.rbac.ClusterRoles().Get(ctx, wanted.Name, metav1.GetOptions{})
	}
	if err != nil {
		return err
	}
	if !equality.Semantic.DeepEqual(role.AggregationRule, wanted.AggregationRule) || role.Labels[wire.LabelOffered] != wanted.Labels[wire.LabelOffered] {
		return inTheWay("ClusterRole", wanted.Name)
	}
	w.report("clusterrole."+rbacv1.GroupName+"/"+wanted.Name, outcome)
	return nil
}

func (w workspace) grant(ctx context.Context, group string) error {
	wanted := &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: BindingName(group)},
		RoleRef:    rbacv1.RoleRef{APIGroup: rbacv1.GroupName, Kind: "ClusterRole", Name: offerRole},
		Subjects:   []rbacv1.Subject{{APIGroup: rbacv1.GroupName, Kind: rbacv1.GroupKind, Name: group}},
	}
	outcome := "created"
	binding, err := w.rbac.ClusterRoleBindings().Create(ctx, wanted, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		outcome = "unchanged"
		binding, err = w.rbac.ClusterRoleBindings().Get(ctx, wanted.Name, metav1.GetOptions{})
	}
	if err != nil {
		return err
	}
	if binding.RoleRef != wanted.RoleRef || !slices.Contains(binding.Subjects, wanted.Subjects[0]) {
		return inTheWay("ClusterRoleBinding", wanted.Name)
	}
	w.report("clusterrolebinding."+rbacv1.GroupName+"/"+wanted.Name, outcome)
	return nil
}

func inTheWay(kind, name string) error {
	return fmt.Errorf("the %s %s exists with other content: rename or delete it, and run the command again", kind, name)
}

// labelOlderRoles includes the blueprints that an earlier release has published. A label that the provider has set to false stays.
func (w workspace) labelOlderRoles(ctx context.Context) error {
	list, err := w.rbac.ClusterRoles().List(ctx, metav1.ListOptions{LabelSelector: v1alpha1.LabelBlueprint + ",!" + wire.LabelOffered})
	if err != nil {
		return err
	}
	patch := fmt.Appendf(nil, `{"metadata": {"labels": {%q: "true"}}}`, wire.LabelOffered)
	for _, role := range list.Items {
		isBinder := slices.ContainsFunc(role.OwnerReferences, func(owner metav1.OwnerReference) bool {
			return owner.Kind == "APIExport" && role.Name == v1alpha1.BinderRole(owner.Name).Name
		})
		if !isBinder {
			continue
		}
		if _, err := w.rbac.ClusterRoles().Patch(ctx, role.Name, types.MergePatchType, patch, metav1.PatchOptions{}); err != nil {
			return err
		}
		w.report("clusterrole."+rbacv1.GroupName+"/"+role.Name, "labeled")
	}
	return nil
}
