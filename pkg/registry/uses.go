package registry

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/deletion/protection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// These names export what internal/deletion/protection implements.

// Uses returns who uses a stored instance of an export.
type Uses func(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error)

// UsesOf adapts a method of protection.Finder.
func UsesOf(find func(context.Context, v1alpha1.ExportKey, *unstructured.Unstructured) ([]protection.User, error)) Uses {
	return func(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error) {
		return convertUsers[User](find(ctx, export, used))
	}
}

// Find calls the function. If that is nil, there are no users.
func (u Uses) Find(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]protection.User, error) {
	if u == nil {
		return nil, nil
	}
	return convertUsers[protection.User](u(ctx, export, used))
}

// User is what uses an instance.
type User protection.User

// String says in which way it uses the instance.
func (u User) String() string { return protection.User(u).String() }

func convertUsers[To, From User | protection.User](users []From, err error) ([]To, error) {
	var converted []To
	for _, user := range users {
		converted = append(converted, To(user))
	}
	return converted, err
}

// Nested is an instance that is a child of another one.
type Nested protection.Nested

// Nested returns the children of an instance that are instances themselves, and go when it is deleted.
func (c *Catalog) Nested(ctx context.Context, export v1alpha1.ExportKey, parent *unstructured.Unstructured) (nested []Nested, err error) {
	found, err := protection.NestedIn(ctx, c.Instances(), export, parent)
	for _, each := range found {
		nested = append(nested, Nested(each))
	}
	return nested, err
}

// Users returns the instances that use a stored one: its parent, if it is nested, and those in its workspace that read it by name.
func (c *Catalog) Users(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error) {
	return convertUsers[User](protection.StoredUsers(ctx, c.Instances(), export, used))
}

// DeclaredUsers returns what the usages of an instance say. If one names an instance as the user, it counts as long as that exists.
// The instance's workspace must have bound all exports of the catalog; otherwise, use DeclaredUsersAmong.
func (c *Catalog) DeclaredUsers(ctx context.Context, usages []v1alpha1.Usage, used *unstructured.Unstructured) (users []User, err error) {
	return c.DeclaredUsersAmong(ctx, usages, used, func(v1alpha1.ExportKey) bool { return true })
}

// DeclaredUsersAmong is DeclaredUsers for a workspace that has bound some exports.
func (c *Catalog) DeclaredUsersAmong(ctx context.Context, usages []v1alpha1.Usage, used *unstructured.Unstructured, isBound func(v1alpha1.ExportKey) bool) ([]User, error) {
	return convertUsers[User](protection.DeclaredUsers(ctx, c.Instances(), usages, logicalcluster.From(used), isBound))
}
