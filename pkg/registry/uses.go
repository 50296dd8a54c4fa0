package registry

import (
	"context"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion/protection"
)

// Uses returns who uses a stored instance of an export.
type Uses func(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]protection.User, error)

// Find calls the function. If that is nil, there are no users.
func (u Uses) Find(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]protection.User, error) {
	if u == nil {
		return nil, nil
	}
	return u(ctx, export, used)
}
