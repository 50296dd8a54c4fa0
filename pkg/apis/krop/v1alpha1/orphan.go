package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Orphan is a blueprint, an instance or a child that nothing wants any more, and that krop keeps since nobody has asked to delete
// it. krop creates it, and removes it if what was absent comes back. Deleting it deletes the object that it names, with its data.
// A provider's workspace has the orphans of its blueprints. krop's own workspace has those of all providers.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=orphans,singular=orphan
// +kubebuilder:printcolumn:name="Blueprint",type=string,JSONPath=`.spec.blueprint`
// +kubebuilder:printcolumn:name="Consumer",type=string,JSONPath=`.spec.instance.cluster`
// +kubebuilder:printcolumn:name="Instance",type=string,JSONPath=`.spec.instance.name`
// +kubebuilder:printcolumn:name="Child",type=string,JSONPath=`.spec.child.name`
// +kubebuilder:printcolumn:name="Cause",type=string,JSONPath=`.spec.cause`
// +kubebuilder:printcolumn:name="Delete After",type=string,JSONPath=`.spec.deleteAfter`
// +kubebuilder:printcolumn:name="Kept",type=string,JSONPath=`.spec.kept`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.spec.since`
// +kubebuilder:printcolumn:name="Outside Name",type=string,JSONPath=`.spec.name.value`,priority=1
// +kubebuilder:printcolumn:name="Workspace",type=string,JSONPath=`.spec.instance.workspace`,priority=1
type Orphan struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says which object is orphaned, why, and when krop deletes it.
	//
	// +kubebuilder:validation:Required
	Spec OrphanSpec `json:"spec"`
}

// OrphanList is a list of orphans.
//
// +kubebuilder:object:root=true
type OrphanList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Orphan `json:"items"`
}

// OrphanSpec names the orphan: the name or the child if there is one, or else the instance, or else the blueprint.
type OrphanSpec struct {
	// blueprint is the name of the ResourceGraphDefinition.
	Blueprint string `json:"blueprint"`

	// export is the APIExport that the blueprint is published as.
	Export ExportReference `json:"export"`

	// instance is the orphan, or the instance that the child has belonged to.
	//
	// +optional
	Instance *OrphanInstance `json:"instance,omitempty"`

	// child identifies the orphaned object, if that is a child.
	//
	// +optional
	Child *OrphanChild `json:"child,omitempty"`
	// name is set if only data outside of the cluster is left. Deleting such an Orphan frees the name, and deletes nothing.
	//
	// +optional
	Name *OrphanName `json:"name,omitempty"`

	// cause says why the object became an orphan.
	Cause Cause `json:"cause"`

	// message says why the deletion of its instance has left the child: a resource with beforeDeletion has failed, or volume claims need it.
	//
	// +optional
	Message string `json:"message,omitempty"`

	// since is when krop has first seen the cause.
	Since metav1.Time `json:"since"`

	// deleteAfter is when krop deletes the object. If kept is set too, krop then only deletes the instance's children without data.
	//
	// +optional
	DeleteAfter *metav1.Time `json:"deleteAfter,omitempty"`

	// kept says why the object stays beyond the grace period.
	//
	// +optional
	Kept Kept `json:"kept,omitempty"`
}

// OrphanInstance names an instance.
type OrphanInstance struct {
	// cluster is the logical cluster of the consumer's workspace.
	Cluster string `json:"cluster"`

	// workspace is the path of that workspace, if krop has seen a binding there.
	//
	// +optional
	Workspace string `json:"workspace,omitempty"`

	// namespace of the instance, if it has one.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// name of the instance; empty if the child doesn't say it.
	//
	// +optional
	Name string `json:"name,omitempty"`

	// namespaceUID identifies that namespace, if the orphan is a StatefulSet's claim.
	//
	// +optional
	NamespaceUID types.UID `json:"namespaceUID,omitempty"`
	// uid of the instance. For a name, it only identifies the Orphan.
	UID types.UID `json:"uid"`
}

// OrphanChild names a child.
type OrphanChild struct {
	// target is the plane that the child lives on.
	Target Target `json:"target"`

	// host is the provider's Host that has the child, if it is on one.
	//
	// +optional
	Host string `json:"host,omitempty"`

	// deletionPolicy is set if a policy keeps the child. Deleting the Orphan then releases the child, and does not delete it.
	//
	// +optional
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty"`

	// apiVersion of the child.
	APIVersion string `json:"apiVersion"`

	// kind of the child.
	Kind string `json:"kind"`

	// resource is the child's plural resource name.
	Resource string `json:"resource"`

	// namespace of the child, if it has one.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// name of the child.
	Name string `json:"name"`

	// statefulSet is set for a volume claim, and names the StatefulSet that left it behind.
	//
	// +optional
	StatefulSet string `json:"statefulSet,omitempty"`
	// release is set for a volume claim, and names the release or the operator's object that left it behind.
	//
	// +optional
	Release *OrphanRelease `json:"release,omitempty"`

	// uid of the child.
	UID types.UID `json:"uid"`
}

// OrphanRelease names a child that has installed other objects, such as a HelmRelease or an operator's database.
type OrphanRelease struct {
	// apiVersion of the release.
	APIVersion string `json:"apiVersion"`

	// kind of the release.
	Kind string `json:"kind"`

	// resource is the release's plural resource name.
	Resource string `json:"resource"`

	// namespace of the release.
	Namespace string `json:"namespace"`

	// name of the release.
	Name string `json:"name"`
}

// Kept says why krop doesn't delete an orphan by itself.
type Kept string

const (
	// KeptData is for an orphan that holds data, or doesn't say whether it does.
	KeptData Kept = "HoldsData"
	// KeptProtected is for a protected instance and its children.
	KeptProtected Kept = "Protected"
	// KeptPaused is for an orphan whose instance or blueprint is paused.
	KeptPaused Kept = "Paused"
	// KeptNotEmpty is for a namespace with a child that stays, and for a blueprint with instances.
	KeptNotEmpty Kept = "NotEmpty"
	// KeptUnproven says that what is absent may be on a shard that krop doesn't ask.
	KeptUnproven Kept = "Unproven"
	// KeptOtherStorage is for a child that is older than krop's storage: its instance may be in another one.
	KeptOtherStorage Kept = "OlderThanStorage"
	// KeptCopy is for an object with the marks of a child that krop has not written: somebody has restored or copied it.
	KeptCopy Kept = "Copied"
	// KeptConsumer is for a child in a consumer's workspace that no inventory lists. Users can write marks there, so only they
	// can delete it.
	KeptConsumer Kept = "InConsumerWorkspace"
)
