package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// ReleasedChild says whose data krop has released in a provider's workspace or on a host. krop creates it, and removes it when the object
// is gone, or an instance has taken it back. Deleting a ReleasedChild deletes nothing else. A provider's workspace has those of its
// blueprints. krop's own workspace has those of all providers.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=releasedchildren,singular=releasedchild
// +kubebuilder:printcolumn:name="Blueprint",type=string,JSONPath=`.spec.blueprint`
// +kubebuilder:printcolumn:name="Workspace",type=string,JSONPath=`.spec.instance.workspace`
// +kubebuilder:printcolumn:name="Instance",type=string,JSONPath=`.spec.instance.name`
// +kubebuilder:printcolumn:name="Plane",type=string,JSONPath=`.spec.child.target`
// +kubebuilder:printcolumn:name="Kind",type=string,JSONPath=`.spec.child.kind`
// +kubebuilder:printcolumn:name="Namespace",type=string,JSONPath=`.spec.child.namespace`
// +kubebuilder:printcolumn:name="Child",type=string,JSONPath=`.spec.child.name`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.spec.since`
// +kubebuilder:printcolumn:name="Host",type=string,JSONPath=`.spec.child.host`,priority=1
// +kubebuilder:printcolumn:name="Consumer",type=string,JSONPath=`.spec.instance.cluster`,priority=1
type ReleasedChild struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says which object was released, and by which instance.
	//
	// +kubebuilder:validation:Required
	Spec ReleasedChildSpec `json:"spec"`
}

// ReleasedChildList is a list of ReleasedChildren.
//
// +kubebuilder:object:root=true
type ReleasedChildList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ReleasedChild `json:"items"`
}

// ReleasedChildSpec names a released object and its last instance.
type ReleasedChildSpec struct {
	// blueprint is the name of the ResourceGraphDefinition, which may be gone.
	Blueprint string `json:"blueprint"`

	// export is the APIExport that the blueprint was published as.
	Export ExportReference `json:"export"`

	// instance is the one that the object has belonged to.
	Instance FormerInstance `json:"instance"`

	// child identifies the object.
	Child FormerChild `json:"child"`

	// since is when krop has released the object.
	Since metav1.Time `json:"since"`
}

// FormerInstance names the instance that has released a child.
type FormerInstance struct {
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

	// uid of the instance.
	UID types.UID `json:"uid"`
}

// FormerChild names an object that was a child.
type FormerChild struct {
	// target is the plane that the object lives on.
	Target Target `json:"target"`

	// host is the provider's Host that has the object, if it is on one.
	//
	// +optional
	Host string `json:"host,omitempty"`

	// apiVersion of the object.
	APIVersion string `json:"apiVersion"`

	// kind of the object.
	Kind string `json:"kind"`

	// resource is the object's plural resource name.
	Resource string `json:"resource"`

	// namespace of the object, if it has one.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// name of the object.
	Name string `json:"name"`

	// uid of the object.
	UID types.UID `json:"uid"`
}
