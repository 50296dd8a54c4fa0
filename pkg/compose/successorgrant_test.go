package compose_test

import (
	"context"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/lending"
)

// revokedGrant answers each create as a workspace does for an existing child whose grant is gone.
type revokedGrant struct {
	plane.Plane
	planes plane.Planes
}

func (r revokedGrant) For(ctx context.Context, target v1alpha1.Target, export v1alpha1.ExportKey, consumer logicalcluster.Name) (plane.Plane, error) {
	at, err := r.planes.For(ctx, target, export, consumer)
	return revokedGrant{Plane: at}, err
}

func (revokedGrant) Create(_ context.Context, gvr schema.GroupVersionResource, object *unstructured.Unstructured, _ plane.WriteOptions) (*unstructured.Unstructured, error) {
	return nil, lending.AlreadyExists(gvr.GroupResource(), object.GetName(), apierrors.NewBadRequest("no grant"))
}

func (r revokedGrant) OnHost(v1alpha1.HostKey) plane.Planes { return r }

func TestAChildStaysIfItsSuccessorLacksAGrant(t *testing.T) {
	f := newFixture(t, migration("updatePolicy: Replace"), map[string]any{"value": "one"})
	f.write()
	first := f.uidOf("job")
	f.composer = compose.New(revokedGrant{planes: f.planes}, nil)
	f.change(map[string]any{"value": "two"})
	if result, err := f.composer.Apply(t.Context(), f.request(), f.store); err != nil || result.Err == nil {
		t.Errorf("got %v, %v", result, err)
	}
	if f.uidOf("job") != first {
		t.Error("the child was deleted, and cannot be created again")
	}
}
