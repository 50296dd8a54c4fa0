package protection

import (
	"context"
	"path"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Storage reads stored instances. registry.Catalog has one.
type Storage interface {
	// Home returns krop's own workspace. It fails until the stored blueprints are loaded.
	Home() (logicalcluster.Name, error)
	// Collections returns at least those that have instances in the workspace now.
	Collections(ctx context.Context, cluster logicalcluster.Name) ([]Collection, error)
	// MayUse is false if no revision that the export's instances have reads or composes the resource.
	MayUse(export v1alpha1.ExportKey, resource schema.GroupResource) bool
	// List reads a collection. The instances must not be changed. It fails if this replica has yet to load their blueprint.
	List(ctx context.Context, collection Collection) ([]unstructured.Unstructured, error)
	// Get reads an instance from etcd, and fails like List.
	Get(ctx context.Context, key v1alpha1.InstanceKey) (*unstructured.Unstructured, error)
	// ExportsOf returns the exports of a kind. Several providers may have one.
	ExportsOf(kind schema.GroupKind) []v1alpha1.ExportKey
}

// User is what uses an instance.
type User struct {
	// Key and Instance are those of another instance, as it is stored. Other users have none.
	Key      v1alpha1.InstanceKey
	Instance *unstructured.Unstructured
	// IsParent says that the used instance is its child.
	IsParent bool
	// Declared is what a Usage says of it; empty if krop has found out by itself.
	Declared string
}

// String says in which way it uses the instance.
func (u User) String() string {
	if u.Declared != "" {
		return u.Declared
	}
	name := u.Instance.GetKind() + " " + path.Join(u.Key.Namespace, u.Key.Name)
	if u.IsParent {
		return "it is part of " + name
	}
	return name + " uses it"
}

// StoredUsers returns the instances that use a stored one: its parent, and those in its workspace that read it by name. Their
// status says so; no blueprint is compiled.
func StoredUsers(ctx context.Context, stored Storage, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error) {
	if _, err := stored.Home(); err != nil {
		return nil, err
	}
	object := v1alpha1.ObjectKey{
		Target: v1alpha1.TargetConsumer, GroupResource: schema.ParseGroupResource(export.Name), Namespace: used.GetNamespace(), Name: used.GetName(),
	}
	parents, err := parentsOf(ctx, stored, object.GroupResource, used)
	if err != nil {
		return nil, err
	}
	_, parent := ParentOf(used) // it decides about its children itself
	readers, err := findIn(ctx, stored, logicalcluster.From(used), object.GroupResource, func(other *unstructured.Unstructured) bool {
		return other.GetUID() != parent && other.GetUID() != used.GetUID() && slices.Contains(engine.ReadObjects(other), object)
	})
	return append(parents, readers...), err
}

// ReadBy returns the instances of an export that an instance reads by name.
func ReadBy(instance *unstructured.Unstructured, export v1alpha1.ExportKey, resource schema.GroupResource) (keys []v1alpha1.InstanceKey) {
	for _, object := range engine.ReadObjects(instance) {
		if object.GroupResource == resource {
			keys = append(keys, v1alpha1.InstanceKey{Export: export, Cluster: logicalcluster.From(instance), Namespace: object.Namespace, Name: object.Name})
		}
	}
	return keys
}

// findIn returns the matching instances of a workspace, among those that may use a resource.
func findIn(ctx context.Context, stored Storage, cluster logicalcluster.Name, used schema.GroupResource, matches func(*unstructured.Unstructured) bool) (found []User, err error) {
	collections, err := stored.Collections(ctx, cluster)
	if err != nil {
		return nil, err
	}
	for _, collection := range collections {
		if !stored.MayUse(collection.Export, used) {
			continue
		}
		instances, err := stored.List(ctx, collection)
		if err != nil {
			return nil, err
		}
		for i := range instances {
			if instance := &instances[i]; matches(instance) {
				found = append(found, User{Key: collection.keyOf(instance.GetNamespace(), instance.GetName()), Instance: instance})
			}
		}
	}
	return found, nil
}

func (c Collection) keyOf(namespace, name string) v1alpha1.InstanceKey {
	return v1alpha1.InstanceKey{Export: c.Export, Cluster: c.Cluster, Namespace: namespace, Name: name}
}
