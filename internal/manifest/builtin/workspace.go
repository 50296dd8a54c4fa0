package builtin

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/plane/crdschema"
)

// What kcp has kept of Kubernetes' APIs: some groups, and some kinds of the core group.
var (
	workspaceGroups = sets.New("admissionregistration.k8s.io", "apiextensions.k8s.io", "authentication.k8s.io", "authorization.k8s.io",
		"certificates.k8s.io", "coordination.k8s.io", "events.k8s.io", "rbac.authorization.k8s.io")
	workspaceKinds = sets.New("ConfigMap", "Event", "Namespace", "ResourceQuota", "Secret", "ServiceAccount")
)

// IsBuiltIn says whether a kind is a stable one of Kubernetes.
func IsBuiltIn(gvk schema.GroupVersionKind) bool {
	known, _ := builtin() // New reports the error
	_, is := known[gvk]
	return is
}

// NeedsCluster says whether a kind is built into Kubernetes, but not into kcp's workspaces.
func NeedsCluster(gvk schema.GroupVersionKind) bool {
	return IsBuiltIn(gvk) && !workspaceGroups.Has(gvk.Group) && (gvk.Group != "" || !workspaceKinds.Has(gvk.Kind))
}

// IsDefinition says whether Define takes kinds from an object.
func IsDefinition(object *unstructured.Unstructured) bool {
	return crdschema.IsCRD(object) || crdschema.IsResourceSchema(object)
}
