package reservation

import (
	"context"
	"errors"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
)

// pruning is a server whose kind lacks the field that an update sets.
type pruning struct {
	plane.Plane
	stored *unstructured.Unstructured
}

func (p pruning) Update(context.Context, schema.GroupVersionResource, *unstructured.Unstructured, plane.WriteOptions) (*unstructured.Unstructured, error) {
	return p.stored, nil
}

func TestAResourceIsNotDeletedIfNoPolicyCanKeepItsSharedExternalObject(t *testing.T) {
	live := database(t, "", "forProvider: {region: a}")
	if _, err := KeepExternal(t.Context(), pruning{stored: live}, Leaving{Live: live}); !errors.Is(err, ErrShared) {
		t.Errorf("got %v, want ErrShared", err)
	}
}

func TestProvidersShareReservationsOnlyOnTheAdministratorsHost(t *testing.T) {
	for site, want := range map[Site]bool{{Target: v1alpha1.TargetHost}: true, {Target: v1alpha1.TargetHost, Host: "own"}: false, {Target: v1alpha1.TargetProvider}: false} {
		one, other := site, site
		one.Provider, other.Provider = "one", "other"
		if got := one.keyOf("default", "login") == other.keyOf("default", "login"); got != want {
			t.Errorf("%+v: shared is %t", site, got)
		}
	}
}
