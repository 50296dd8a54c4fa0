package compose

import (
	"context"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/sharedhost"
)

// answering gives one answer to each read.
type answering struct {
	plane.Plane
	object *unstructured.Unstructured
	err    error
}

func (a answering) Get(context.Context, plane.Object) (*unstructured.Unstructured, error) {
	return a.object, a.err
}

func TestOnlyAChildsConnectionSecretShowsInAClosedNamespace(t *testing.T) {
	child := &unstructured.Unstructured{}
	child.SetUID("child")
	rd := &reader{inventory: &inventory{observed: engine.Observed{{Name: "child"}: child}}}
	for controller, isRead := range map[types.UID]bool{"child": true, "another": false} {
		secret := &unstructured.Unstructured{}
		secret.SetOwnerReferences([]metav1.OwnerReference{{UID: controller, Controller: new(true)}})
		got, err := rd.readConnection(t.Context(), answering{object: secret}, answering{err: &sharedhost.ClosedError{}}, plane.Object{})
		if (got != nil) != isRead || apierrors.IsNotFound(err) == isRead {
			t.Errorf("the Secret of %s: got %v, %v", controller, got, err)
		}
	}
}
