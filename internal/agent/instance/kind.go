// Package instance keeps one instance of a cluster and its counterpart in a workspace alike: the spec goes up, and the status, Secrets
// and ConfigMaps come down. It also asks the workspace about writes, for the webhook. Each call reads what it needs from the two API
// servers, so nothing here has a cache.
//
// The instance in the cluster is called local, and the one in the workspace remote.
package instance

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/record"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Key names an object. The namespace is empty for a cluster-scoped one.
type Key = cache.ObjectName

// Mapper says what an instance of the cluster is called in the workspace. The two methods are each other's inverse.
type Mapper interface {
	ToWorkspace(resource schema.GroupResource, local Key) Key
	// ToCluster returns false if no instance of the cluster can have this name in the workspace.
	ToCluster(resource schema.GroupResource, remote Key) (Key, bool)
}

// Identity is the Mapper that keeps namespaces and names.
type Identity struct{}

// ToWorkspace implements Mapper.
func (Identity) ToWorkspace(_ schema.GroupResource, local Key) Key { return local }

// ToCluster implements Mapper.
func (Identity) ToCluster(_ schema.GroupResource, remote Key) (Key, bool) { return remote, true }

// Cluster is the cluster that the agent runs in.
type Cluster struct {
	// UID is that of the namespace kube-system.
	UID     types.UID
	Objects dynamic.Interface
	Events  record.EventRecorder
	Mapper  Mapper
}

// Kind is one API, with what is known of its workspace and its bindings. It doesn't change, and is safe for concurrent use.
type Kind struct {
	Cluster
	// Resource has the version of the cluster's definition.
	Resource schema.GroupVersionResource
	// Workspace is nil if it can't be used. Problem says why.
	Workspace dynamic.Interface
	// RemoteVersion is that of Resource, unless the workspace no longer serves that.
	RemoteVersion string
	// Problem keeps instances from being synced. They can still be deleted if there is a Workspace.
	Problem api.Problem
	// IsGone says that the API is unbound or withdrawn, or that the agent has no right to it. There is no Workspace then.
	IsGone bool
	// ProblemIn is like Problem, for one namespace. Its answer may change. It is nil where nothing is copied.
	ProblemIn func(namespace string) api.Problem
	// Bindings are in the order of their precedence.
	Bindings []api.Binding
	// ReportsGeneration says that status.observedGeneration is krop's field, and none of the blueprint's.
	ReportsGeneration bool
	// Follow is called before a nested instance is read for a local one, which needs a pass whenever it or one of its children changes.
	Follow func(local Key, nested krop.ComposedResource) error
}

// RemoteResource is the resource in the workspace.
func (k *Kind) RemoteResource() schema.GroupVersionResource {
	return k.Resource.GroupResource().WithVersion(k.RemoteVersion)
}

// bindingFor returns the binding that counts in a namespace, or why nothing is synced there.
func (k *Kind) bindingFor(namespace string) (*api.BindingSpec, error) {
	for i := range k.Bindings {
		if binding := &k.Bindings[i]; binding.Namespace == "" || binding.Namespace == namespace {
			if k.Problem.Exists() {
				return nil, k.Problem
			}
			if k.ProblemIn != nil {
				if problem := k.ProblemIn(namespace); problem.Exists() {
					return nil, problem
				}
			}
			return &binding.Spec, nil
		}
	}
	return nil, api.Problemf(api.ReasonNotBound, "neither a ClusterBinding nor a Binding in this namespace lists %s", k.Resource.GroupResource())
}

// Side is the cluster or the workspace.
type Side string

// The sides.
const (
	InCluster   Side = "cluster"
	InWorkspace Side = "workspace"
)

// Observer is told of each object that a pass has read or written.
type Observer func(side Side, object *unstructured.Unstructured)
