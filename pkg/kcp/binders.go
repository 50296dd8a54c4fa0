package kcp

import (
	"context"
	"fmt"
	"slices"

	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apiserver/pkg/authentication/user"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// closeBinders takes the group of all users out of those who may become providers. wanted is the ClusterRoleBinding of a new installation.
func (b *bootstrap) closeBinders(ctx context.Context, wanted *unstructured.Unstructured) (outcome string, _ error) {
	found, err := b.own.dynamic.Resource(resourceOf(wanted)).Get(ctx, wanted.GetName(), metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return applyObject(ctx, b.own.workspace, wanted)
	}
	if err != nil {
		return "", err
	}
	binding, err := v1alpha1.Decode[rbacv1.ClusterRoleBinding](found)
	if err != nil || !slices.ContainsFunc(binding.Subjects, IsEverybody) {
		return outcomeUnchanged, err
	}
	binding.Subjects = slices.DeleteFunc(binding.Subjects, IsEverybody)
	if found.Object, err = runtime.DefaultUnstructuredConverter.ToUnstructured(binding); err != nil {
		return "", err
	}
	if _, err = b.own.dynamic.Resource(resourceOf(wanted)).Update(ctx, found, metav1.UpdateOptions{FieldManager: fieldManager}); err != nil {
		return "", err
	}
	b.own.warn(fmt.Errorf("the group %s may no longer become providers, but prepared workspaces stay: name the providers' groups with --bind-group", user.AllAuthenticated))
	return outcomeConfigured, nil
}

// IsEverybody says whether a subject is the group of all users.
func IsEverybody(subject rbacv1.Subject) bool {
	return subject.Kind == rbacv1.GroupKind && subject.Name == user.AllAuthenticated
}
