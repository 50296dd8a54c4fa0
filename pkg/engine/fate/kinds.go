package fate

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
)

// This file is about Kubernetes' and kcp's own kinds. Those of other projects are in pkg/engine/knownkinds.

var (
	namespaces  = schema.GroupResource{Resource: "namespaces"}
	definitions = schema.GroupResource{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"}
)

// Workspaces are kcp's. Their contents are in other logical clusters, and so are not among those of Contains.
var Workspaces = schema.GroupResource{Group: "tenancy.kcp.io", Resource: "workspaces"}

var volumes = []schema.GroupResource{{Resource: "persistentvolumeclaims"}, {Resource: "persistentvolumes"}, workloads.StatefulSets.GroupResource()}

// builtInGroups are those of kube-apiserver that end in .k8s.io. Custom resources may end so too, as volume snapshots do.
var builtInGroups = sets.New(
	"admissionregistration", "apiextensions", "apiregistration", "authentication", "authorization", "certificates", "coordination", "discovery",
	"events", "flowcontrol.apiserver", "internal.apiserver", "networking", "node", "rbac.authorization", "resource", "scheduling", "storage",
	"storagemigration",
)

// IsCustom says whether an API group is none of Kubernetes' own.
func IsCustom(group string) bool {
	if name, isReserved := strings.CutSuffix(group, ".k8s.io"); isReserved {
		return !builtInGroups.Has(name)
	}
	return strings.Contains(group, ".")
}

// IsContainer says whether other objects are deleted together with an object of this resource.
func IsContainer(resource schema.GroupResource) bool {
	return resource == namespaces || resource == definitions || resource == Workspaces
}

// HoldsWorkspace says whether an object that stays keeps its workspace too. A Namespace only does by what stays in it.
func HoldsWorkspace(resource schema.GroupResource) bool { return resource != namespaces }

// Containers are the objects that an object is deleted with: its namespace, and the definition of its kind.
func Containers(key v1alpha1.ObjectKey) []v1alpha1.ObjectKey {
	return []v1alpha1.ObjectKey{
		{Target: key.Target, GroupResource: namespaces, Name: key.Namespace},
		{Target: key.Target, GroupResource: definitions, Name: key.GroupResource.String()},
	}
}

// Contains says whether deleting one object also deletes the other.
func Contains(outer, inner v1alpha1.ObjectKey) bool {
	return IsContainer(outer.GroupResource) && slices.Contains(Containers(inner), outer)
}

// hasBasis says whether the marks of a resource have a DataBasis.
func hasBasis(resource schema.GroupResource) bool {
	return IsCustom(resource.Group) || IsContainer(resource)
}
