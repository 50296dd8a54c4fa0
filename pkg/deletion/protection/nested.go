package protection

import (
	"context"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/storage/etcd"
)

// Nested is an instance that is a child of another one.
type Nested struct {
	Key      v1alpha1.InstanceKey
	Instance *unstructured.Unstructured
	Target   v1alpha1.Target
}

// NestedIn returns the children of an instance that are instances themselves, and go when it is deleted.
func NestedIn(ctx context.Context, stored Storage, export v1alpha1.ExportKey, parent *unstructured.Unstructured) ([]Nested, error) {
	own, err := nestedOn(ctx, stored, parent, v1alpha1.TargetConsumer, logicalcluster.From(parent))
	if err != nil {
		return nil, err
	}
	providers, err := nestedOn(ctx, stored, parent, v1alpha1.TargetProvider, export.Cluster)
	return append(own, providers...), err
}

// nestedOn returns the nested instances on one plane, whose workspace is cluster.
func nestedOn(ctx context.Context, stored Storage, parent *unstructured.Unstructured, target v1alpha1.Target, cluster logicalcluster.Name) (nested []Nested, err error) {
	rows, err := deletedWith(parent, target)
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	collections, err := stored.Collections(ctx, cluster)
	if err != nil {
		return nil, err
	}
	for _, collection := range collections {
		for _, row := range rows[schema.ParseGroupResource(collection.Export.Name)] {
			key := collection.keyOf(row.Namespace, row.Name)
			switch child, err := stored.Get(ctx, key); {
			case apierrors.IsNotFound(err), apierrors.IsBadRequest(err): // another provider's kind may have another scope
			case err != nil:
				return nil, err
			case child.GetNamespace() == row.Namespace && engine.IsChildOf(parent.GetUID(), logicalcluster.From(parent), row, child):
				nested = append(nested, Nested{Key: key, Instance: child, Target: target})
			}
		}
	}
	return nested, nil
}

// deletedWith returns the children on a plane that go with their instance.
func deletedWith(parent *unstructured.Unstructured, target v1alpha1.Target) (map[schema.GroupResource][]v1alpha1.ComposedResource, error) {
	composition, err := engine.CompositionOf(parent)
	if err != nil {
		return nil, err
	}
	rows := map[schema.GroupResource][]v1alpha1.ComposedResource{}
	for _, row := range composition.Resources {
		if resource := row.Key().GroupResource; row.Name != "" && row.Target == target && !row.DeletionPolicy.Keeps() {
			rows[resource] = append(rows[resource], row)
		}
	}
	return rows, nil
}

// ParentOf returns the instance that a child's labels name. Only the inventory of that instance proves it.
func ParentOf(child metav1.Object) (logicalcluster.Name, types.UID) {
	labels := child.GetLabels()
	return logicalcluster.Name(labels[v1alpha1.LabelConsumerCluster]), types.UID(labels[v1alpha1.LabelInstanceUID])
}

// parentsOf returns the instance that an object is a child of, if there is one. One that only prunes the child is not its parent any more.
func parentsOf(ctx context.Context, stored Storage, resource schema.GroupResource, child *unstructured.Unstructured) ([]User, error) {
	cluster, uid := ParentOf(child)
	if uid == "" || etcd.ValidateCluster(cluster) != nil {
		return nil, nil
	}
	found, err := findIn(ctx, stored, cluster, resource, func(other *unstructured.Unstructured) bool { return other.GetUID() == uid })
	if len(found) == 0 {
		return nil, err
	}
	parent := found[0].Instance
	composition, err := engine.CompositionOf(parent)
	if err != nil {
		return nil, err
	}
	for _, row := range composition.Resources {
		isKept := row.State != v1alpha1.StateDeleting && row.State != v1alpha1.StateOrphaned || parent.GetDeletionTimestamp() != nil
		isNamed := row.Key().GroupResource == resource && row.Namespace == child.GetNamespace() && row.Name == child.GetName()
		if isKept && isNamed && row.Target != v1alpha1.TargetHost && engine.IsChildOf(uid, cluster, row, child) {
			return []User{{Key: found[0].Key, Instance: parent, IsParent: true}}, nil
		}
	}
	return nil, nil
}
