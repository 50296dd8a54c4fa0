package registry_test

import (
	"errors"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/registry"
)

func TestANestedInstanceIsNotProvenGoneWhileItsBlueprintMayBeLoading(t *testing.T) {
	catalog, inner := &registry.Catalog{}, v1alpha1.ExportKey{Cluster: "provider", Name: "inners.example.org"}
	read := func() error {
		_, _, err := catalog.StoredChild(t.Context(), v1alpha1.InstanceKey{}, v1alpha1.ComposedResource{APIVersion: "example.org/v1", Resource: "inners", Name: "a"})
		return err
	}
	if err := read(); !apierrors.IsServiceUnavailable(err) {
		t.Errorf("before the blueprints are listed: %v, want 503", err)
	}
	catalog.Expect(inner, "inners")
	catalog.MarkListed()
	if err := read(); !errors.Is(err, deletion.ErrNotLoaded) {
		t.Errorf("while its blueprint is loading: %v, want %v", err, deletion.ErrNotLoaded)
	}
	catalog.Remove(inner)
	if err := read(); err != nil {
		t.Errorf("after its API was withdrawn: %v", err)
	}
}
