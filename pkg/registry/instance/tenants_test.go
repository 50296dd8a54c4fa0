package instance_test

import (
	"context"
	"testing"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/registry/instance"
)

// ownObjects is a workspace in which each object has the workspace's name as its UID.
type ownObjects struct {
	plane.Plane
	cluster logicalcluster.Name
}

func (ownObjects) For(_ context.Context, _ v1alpha1.Target, _ v1alpha1.ExportKey, cluster logicalcluster.Name) (plane.Plane, error) {
	return ownObjects{cluster: cluster}, nil
}

func (ownObjects) Unaccepted(v1alpha1.ExportKey, logicalcluster.Name, []v1alpha1.PermissionClaim) ([]v1alpha1.PermissionClaim, bool) {
	return nil, true
}

func (o ownObjects) Get(context.Context, plane.Object) (*unstructured.Unstructured, error) {
	object := &unstructured.Unstructured{}
	object.SetUID(types.UID(o.cluster))
	return object, nil
}

func (o ownObjects) List(ctx context.Context, _ schema.GroupVersionResource, _ string, _ plane.ListOptions) ([]*unstructured.Unstructured, error) {
	object, err := o.Get(ctx, plane.Object{})
	return []*unstructured.Unstructured{object}, err
}

func (o ownObjects) OnHost(v1alpha1.HostKey) plane.Planes { return o }

func TestNamespacesAndQuotasAreRememberedForEachConsumer(t *testing.T) {
	namespaces, quotas := instance.NewPlaneNamespaces(ownObjects{}), instance.NewPlaneQuotas(ownObjects{}, ownObjects{})
	for _, cluster := range []logicalcluster.Name{"alpha", "beta", "alpha"} {
		if uid, err := namespaces.UID(t.Context(), v1alpha1.InstanceKey{Export: export, Cluster: cluster, Namespace: "team"}); err != nil || uid != types.UID(cluster) {
			t.Errorf("%s: got the namespace of %s and %v", cluster, uid, err)
		}
		if found, err := quotas.In(t.Context(), export, cluster, "team"); err != nil || len(found) != 1 || found[0].UID != types.UID(cluster) {
			t.Errorf("%s: got the quotas %v and %v", cluster, found, err)
		}
	}
}
