package kcp

import (
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/message/advice"
)

// setImpersonatedUser names krop's user in the rule by which it may impersonate itself, if the role has one.
func setImpersonatedUser(object *unstructured.Unstructured, user string) error {
	role, err := v1alpha1.Decode[rbacv1.ClusterRole](object)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(role.Rules, func(rule rbacv1.PolicyRule) bool { return slices.Contains(rule.Verbs, advice.VerbImpersonate) })
	if at < 0 {
		return nil
	}
	role.Rules[at].ResourceNames = []string{user}
	changed, err := runtime.DefaultUnstructuredConverter.ToUnstructured(&role)
	if err != nil {
		return err
	}
	object.Object["rules"] = changed["rules"]
	return nil
}
