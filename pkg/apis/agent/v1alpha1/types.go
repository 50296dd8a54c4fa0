// Package v1alpha1 has the kinds that the agent reads in an ordinary cluster, and the names that it writes there and in a workspace.
//
// +groupName=krop.opendefense.cloud
package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// Connection connects this cluster to a workspace of kcp. Deleting it deletes no instance.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=krop
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Connection struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// +required
	// spec says how the agent reaches the workspace.
	Spec ConnectionSpec `json:"spec"`
	// status says whether the object is ready.
	// +optional
	Status Status `json:"status,omitzero"`
}

// ConnectionSpec says which workspace it is, and how to reach it.
type ConnectionSpec struct {
	// kubeconfigSecretRef names the kubeconfig for the workspace. It may only have inline credentials. The agent follows changes.
	KubeconfigSecretRef SecretKeyReference `json:"kubeconfigSecretRef"`

	// identity is the UID of the workspace's LogicalCluster. The agent sets it on first contact, and talks to no other workspace.
	// Remove it to accept another one.
	//
	// +optional
	Identity string `json:"identity,omitempty"`
}

// SecretKeyReference names a key of a Secret in the agent's namespace.
type SecretKeyReference struct {
	// name of the Secret.
	//
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`

	// key in the Secret.
	//
	// +optional
	// +kubebuilder:default=kubeconfig
	Key string `json:"key,omitempty"`
}

// Status is that of a Connection or a binding.
type Status struct {
	// conditions include Ready, whose message says what to repair.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ClusterBinding syncs the instances of some APIs in all namespaces. Deleting it deletes no instance.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:scope=Cluster,categories=krop
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Connection",type=string,JSONPath=`.spec.connectionRef.name`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type ClusterBinding struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// +required
	// spec says which APIs are synced, and with which workspace.
	Spec BindingSpec `json:"spec"`
	// status says whether the object is ready.
	// +optional
	Status BindingStatus `json:"status,omitzero"`
}

// Binding syncs the instances of some APIs in its namespace, unless a ClusterBinding does. Deleting it deletes no instance.
//
// +kubebuilder:object:root=true
// +kubebuilder:resource:categories=krop
// +kubebuilder:subresource:status
// +kubebuilder:printcolumn:name="Connection",type=string,JSONPath=`.spec.connectionRef.name`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Message",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Binding struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitzero"`

	// +required
	// spec says which APIs are synced, and with which workspace.
	Spec BindingSpec `json:"spec"`
	// status says whether the object is ready.
	// +optional
	Status BindingStatus `json:"status,omitzero"`
}

// BindingStatus is that of a Binding or a ClusterBinding.
type BindingStatus struct {
	Status `json:",inline"`

	// forgotten has the instances in the workspace that belong to this cluster, but have no object in it.
	//
	// +optional
	Forgotten *Forgotten `json:"forgotten,omitempty"`
}

// Forgotten lists instances that the cluster has lost, as by a restore.
type Forgotten struct {
	// count is how many there are.
	Count int `json:"count"`
	// instances are the first 50.
	//
	// +listType=atomic
	Instances []ForgottenInstance `json:"instances"`
	// message says how to take them back.
	Message string `json:"message"`
}

// ForgottenInstance names the object that an instance lacks.
type ForgottenInstance struct {
	// api is the plural name with the group.
	API string `json:"api"`
	// namespace in the cluster; empty if the API is cluster-scoped.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// name in the cluster.
	Name string `json:"name"`
	// uid of the instance in the workspace.
	UID types.UID `json:"uid"`
}

// BindingSpec says what is synced, and with which workspace.
type BindingSpec struct {
	// connectionRef names the Connection.
	ConnectionRef ConnectionReference `json:"connectionRef"`

	// apis lists the APIs to sync. krop must serve them, and the workspace must have bound them.
	//
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=256
	// +listType=map
	// +listMapKey=name
	APIs []API `json:"apis"`

	// conflictPolicy says what happens if the workspace has an instance of the same name. Adopt takes it if no cluster owns it,
	// or if an earlier object of the same namespace has left it.
	//
	// +optional
	// +kubebuilder:default=Fail
	ConflictPolicy ConflictPolicy `json:"conflictPolicy,omitempty"`

	// relatedResources are copied from the namespace of each instance to the workspace, for blueprints that read them.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=32
	// +listType=map
	// +listMapKey=resource
	// +listMapKey=name
	RelatedResources []RelatedResource `json:"relatedResources,omitempty"`
}

// ConnectionReference names a Connection.
type ConnectionReference struct {
	// name of the Connection.
	//
	// +kubebuilder:validation:MinLength=1
	Name string `json:"name"`
}

// API names a resource.
type API struct {
	// name is the plural name with the group, such as databases.db.example.org.
	//
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)+$`
	Name string `json:"name"`
}

// ConflictPolicy says what happens to an instance that the workspace already has.
//
// +kubebuilder:validation:Enum=Fail;Adopt
type ConflictPolicy string

// The conflict policies.
const (
	ConflictFail  ConflictPolicy = "Fail"
	ConflictAdopt ConflictPolicy = "Adopt"
)

// RelatedResource names a Secret or a ConfigMap.
type RelatedResource struct {
	// resource is secrets or configmaps.
	//
	// +kubebuilder:validation:Enum=secrets;configmaps
	Resource string `json:"resource"`

	// name of the object.
	//
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	Name string `json:"name"`
}
