package registry

import (
	"context"
	"fmt"
	"path"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/etcd"
)

// Uses returns who uses a stored instance of an export.
type Uses func(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error)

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

// Nested is an instance that is a child of another one.
type Nested struct {
	Key      v1alpha1.InstanceKey
	Instance *unstructured.Unstructured
	Target   v1alpha1.Target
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

// Nested returns the children of an instance that are instances themselves, and go when it is deleted.
func (c *Catalog) Nested(ctx context.Context, export v1alpha1.ExportKey, parent *unstructured.Unstructured) (nested []Nested, err error) {
	composition, err := engine.CompositionOf(parent)
	if err != nil {
		return nil, err
	}
	consumer := logicalcluster.From(parent)
	for _, row := range composition.Resources {
		if row.Name == "" || row.Target == v1alpha1.TargetHost || row.DeletionPolicy.Keeps() {
			continue
		}
		cluster := consumer
		if row.Target == v1alpha1.TargetProvider {
			cluster = export.Cluster
		}
		c.Range(func(served *Served) bool {
			if served.Programs == nil || served.Kind.GVR().GroupResource() != row.Key().GroupResource || served.Kind.Namespaced() != (row.Namespace != "") {
				return true
			}
			key := v1alpha1.InstanceKey{Export: served.Export, Cluster: cluster, Namespace: row.Namespace, Name: row.Name}
			child, failure := served.Records.Get(ctx, key)
			if failure != nil && !apierrors.IsNotFound(failure) {
				err = failure
				return false
			}
			if failure == nil && engine.IsChildOf(parent.GetUID(), consumer, row, child) {
				nested = append(nested, Nested{Key: key, Instance: child, Target: row.Target})
			}
			return true
		})
	}
	return nested, err
}

// Users returns the instances that use a stored one: its parent, if it is nested, and those in its workspace that read it by name. They are
// read from storage, so that every replica knows all of them at any time. No blueprint is compiled for that: it may be another tenant's.
func (c *Catalog) Users(ctx context.Context, export v1alpha1.ExportKey, used *unstructured.Unstructured) ([]User, error) {
	if !c.hasAll() {
		return nil, TryAgain("the blueprints are still being loaded")
	}
	target := c.Storage(export)
	if target == nil {
		return nil, nil
	}
	var users []User
	var failure error
	c.Range(func(served *Served) bool {
		if served.Programs == nil {
			return true // krop's own kinds
		}
		var found []User
		found, failure = served.usersOf(ctx, target.Kind.GVR().GroupResource(), used)
		users = append(users, found...)
		return failure == nil
	})
	return users, failure
}

// usersOf returns the instances of one kind that use an object.
func (s *Served) usersOf(ctx context.Context, resource schema.GroupResource, used *unstructured.Unstructured) (users []User, err error) {
	reads, known := s.hasNode(func(node *engine.Node) bool {
		return node.GVR.GroupResource() == resource && node.External && !node.Selects && node.Target == v1alpha1.TargetConsumer
	})
	writes, _ := s.hasNode(func(node *engine.Node) bool {
		return node.GVR.GroupResource() == resource && !node.External && node.Target != v1alpha1.TargetHost
	})
	if !known {
		// The workspace has no instance of most kinds, which etcd says sooner than a cache that has to catch up.
		ctx, reads, writes = etcd.WithoutCache(ctx), true, true
	}
	if writes {
		parent, err := s.parentOf(ctx, resource, used)
		if err != nil {
			return nil, err
		}
		if parent != nil {
			users = append(users, User{Key: KeyOf(s.Export, parent), Instance: parent, IsParent: true})
		}
	}
	if !reads {
		return users, nil
	}
	instances, err := s.instancesIn(ctx, logicalcluster.From(used), "")
	if err != nil {
		return nil, err
	}
	key := v1alpha1.ObjectKey{Target: v1alpha1.TargetConsumer, GroupResource: resource, Namespace: used.GetNamespace(), Name: used.GetName()}
	for i := range instances {
		instance := &instances[i]
		isParent := string(instance.GetUID()) == used.GetLabels()[v1alpha1.LabelInstanceUID] // it decides about its children itself
		if !isParent && instance.GetUID() != used.GetUID() && slices.Contains(engine.ReadObjects(instance), key) {
			users = append(users, User{Key: KeyOf(s.Export, instance), Instance: instance})
		}
	}
	return users, nil
}

// hasNode says whether a revision that is in memory has such a node. known is false if instances have other revisions too: then only
// their inventories can tell.
func (s *Served) hasNode(matches func(*engine.Node) bool) (found, known bool) {
	known = !s.TeardownOnly && s.Programs.hasUsed()
	for _, program := range s.Programs.Loaded() {
		for i := range program.Nodes {
			if matches(&program.Nodes[i]) {
				return true, known
			}
		}
	}
	return false, known
}

// instancesIn lists the instances of a workspace. If the cache fails, which may be because of any other workspace, it reads etcd.
func (s *Served) instancesIn(ctx context.Context, cluster logicalcluster.Name, resourceVersion string) ([]unstructured.Unstructured, error) {
	ctx = inCluster(ctx, cluster, "")
	list, err := s.Records.listWith(ctx, metainternalversion.ListOptions{ResourceVersion: resourceVersion})
	if err != nil {
		list, err = s.Records.listWith(etcd.WithoutCache(ctx), metainternalversion.ListOptions{})
	}
	if err != nil {
		return nil, fmt.Errorf("reading the instances of %s: %w", s.Export.Name, err)
	}
	return list.Items, nil
}

// parentOf returns the instance that an object is a child of; nil if there is none, or if it only wants to delete the object. The labels say
// who may be the parent, and its inventory whether that is so.
func (s *Served) parentOf(ctx context.Context, resource schema.GroupResource, child *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	labels := child.GetLabels()
	uid, cluster := types.UID(labels[v1alpha1.LabelInstanceUID]), logicalcluster.Name(labels[v1alpha1.LabelConsumerCluster])
	if uid == "" || etcd.ValidateCluster(cluster) != nil {
		return nil, nil
	}
	candidates, err := s.instancesIn(ctx, cluster, "0")
	if err != nil {
		return nil, err
	}
	for i := range candidates {
		if candidates[i].GetUID() == uid {
			return s.parentWith(ctx, KeyOf(s.Export, &candidates[i]), resource, child)
		}
	}
	return nil, nil
}

// parentWith returns the instance as it is stored now if it has the child. One that only prunes the child is not its parent any more.
func (s *Served) parentWith(ctx context.Context, key v1alpha1.InstanceKey, resource schema.GroupResource, child *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	parent, err := s.Records.Get(ctx, key)
	if apierrors.IsNotFound(err) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	composition, err := engine.CompositionOf(parent)
	if err != nil {
		return nil, err
	}
	for _, row := range composition.Resources {
		isKept := row.State != v1alpha1.StateDeleting && row.State != v1alpha1.StateOrphaned || parent.GetDeletionTimestamp() != nil
		if isKept && row.Name == child.GetName() && row.Namespace == child.GetNamespace() &&
			row.Key().GroupResource == resource && engine.IsChildOf(parent.GetUID(), key.Cluster, row, child) {
			return parent, nil
		}
	}
	return nil, nil
}

// DeclaredUsers returns what the usages of an instance say. If one names an instance as the user, it counts as long as that exists.
// The instance's workspace must have bound all exports of the catalog; otherwise, use DeclaredUsersAmong.
func (c *Catalog) DeclaredUsers(ctx context.Context, usages []v1alpha1.Usage, used *unstructured.Unstructured) (users []User, err error) {
	return c.DeclaredUsersAmong(ctx, usages, used, func(v1alpha1.ExportKey) bool { return true })
}

// DeclaredUsersAmong is DeclaredUsers for a workspace that has bound some exports. Only those can show that a user is gone: any provider
// can publish a kind of the same group and name.
func (c *Catalog) DeclaredUsersAmong(ctx context.Context, usages []v1alpha1.Usage, used *unstructured.Unstructured, isBound func(v1alpha1.ExportKey) bool) (users []User, err error) {
	for _, usage := range usages {
		user := User{Declared: declaration(usage)}
		if by := usage.Spec.By; by != nil {
			isInstance, err := c.find(ctx, logicalcluster.From(used), *by, isBound, &user)
			if err != nil {
				return nil, err
			}
			if isInstance && user.Instance == nil {
				continue // it is gone
			}
		}
		users = append(users, user)
	}
	return users, nil
}

func declaration(usage v1alpha1.Usage) string {
	said := "Usage " + usage.Name + " protects it"
	if usage.Spec.By != nil {
		said = usage.Spec.By.String() + " uses it, says Usage " + usage.Name
	}
	if usage.Spec.Reason != "" {
		said += ": " + usage.Spec.Reason
	}
	return said
}

// find reads the instance that a usage names. isInstance says whether krop serves its kind in the workspace.
func (c *Catalog) find(ctx context.Context, cluster logicalcluster.Name, by v1alpha1.UsedObject, isBound func(v1alpha1.ExportKey) bool, user *User) (isInstance bool, err error) {
	c.Range(func(served *Served) bool {
		if served.Programs == nil || !by.IsOf(served.Kind.GVK().GroupKind()) {
			return true
		}
		key := v1alpha1.InstanceKey{Export: served.Export, Cluster: cluster, Namespace: by.ResourceRef.Namespace, Name: by.ResourceRef.Name}
		found, failure := served.Records.Get(ctx, key)
		if failure != nil && !isBound(served.Export) {
			return true
		}
		if failure != nil && !apierrors.IsNotFound(failure) {
			err = failure
			return false
		}
		if isInstance = true; failure == nil {
			user.Key, user.Instance = key, found
		}
		return user.Instance == nil
	})
	return isInstance, err
}
