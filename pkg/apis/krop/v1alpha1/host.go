package v1alpha1

import (
	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
)

// Host is a Kubernetes cluster of a provider. The blueprints of the same workspace can name it in spec.hosts, and then create their
// resources with target host there.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=hosts,singular=host,categories=krop
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Version",type=string,JSONPath=`.status.version`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Identity",type=string,priority=1,JSONPath=`.spec.identity`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Host struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says how krop reaches the cluster.
	//
	// +kubebuilder:validation:Required
	Spec HostSpec `json:"spec"`

	// status says whether krop reaches the cluster.
	//
	// +optional
	Status HostStatus `json:"status,omitempty"`
}

// HostList is a list of Hosts.
//
// +kubebuilder:object:root=true
type HostList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Host `json:"items"`
}

// HostSpec says how krop reaches a cluster.
type HostSpec struct {
	// kubeconfigSecretRef names the Secret in this workspace that has the kubeconfig. All of its credentials have to be inline.
	//
	// +kubebuilder:validation:Required
	KubeconfigSecretRef KubeconfigReference `json:"kubeconfigSecretRef"`

	// identity is the UID of the cluster's namespace kube-system. krop sets it at the first contact, and leaves any other cluster
	// alone. Change it to accept a rebuilt cluster: krop then creates all children there again.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=128
	Identity string `json:"identity,omitempty"`

	// namespaces confines krop to these namespaces, so that it needs no rights in others. By default, it uses all.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=16
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	// +listType=set
	Namespaces []string `json:"namespaces,omitempty"`

	// functionEgress lists what Functions with spec.runtime.egress may connect to from this cluster: an IP address, a network, or * for all
	// public addresses, each with an optional :PORT. None by default.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=64
	// +listType=set
	FunctionEgress []string `json:"functionEgress,omitempty"`

	// unschedulable keeps new instances off this cluster. Those that are on it stay, and work as before.
	//
	// +optional
	Unschedulable bool `json:"unschedulable,omitempty"`
}

// KubeconfigReference names a key of a Secret.
type KubeconfigReference struct {
	// namespace of the Secret.
	//
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace"`

	// name of the Secret.
	//
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9.]*[a-z0-9])?$`
	Name string `json:"name"`

	// key of the Secret's data.
	//
	// +optional
	// +kubebuilder:default=kubeconfig
	// +kubebuilder:validation:MaxLength=253
	// +kubebuilder:validation:Pattern=`^[-._a-zA-Z0-9]+$`
	Key string `json:"key,omitempty"`
}

// HostStatus is what krop knows of a cluster.
type HostStatus struct {
	// version of Kubernetes at the last contact.
	//
	// +optional
	Version string `json:"version,omitempty"`

	// providerLostAt is when krop has first seen that this workspace is being deleted, or no longer uses krop.
	//
	// +optional
	ProviderLostAt *metav1.Time `json:"providerLostAt,omitempty"`

	// observedGeneration is the generation that the conditions describe.
	//
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions include Ready, whose message says what to repair.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// ConditionHostsReady is a condition of blueprints. It is only there while krop can't use one of their Hosts.
const ConditionHostsReady = "HostsReady"

// Reasons of the condition Ready of a Host, and of HostsReady.
const (
	// ReasonConnected says that the cluster answers, and has the right identity.
	ReasonConnected = "Connected"
	// ReasonSecretUnavailable says that the Secret doesn't exist, or that krop can't read it.
	ReasonSecretUnavailable = "SecretUnavailable"
	// ReasonKubeconfigRejected says that krop doesn't take the kubeconfig, or that it doesn't fit the cluster.
	ReasonKubeconfigRejected = "KubeconfigRejected"
	// ReasonHostUnreachable says that the cluster doesn't answer.
	ReasonHostUnreachable = "HostUnreachable"
	// ReasonIdentityUnknown says that krop may not read the cluster's identity.
	ReasonIdentityUnknown = "IdentityUnknown"
	// ReasonIdentityChanged says that the kubeconfig leads to another cluster than spec.identity names.
	ReasonIdentityChanged = "IdentityChanged"
	// ReasonHostNotReady says that a Host of the blueprint is missing, or is not ready.
	ReasonHostNotReady = "HostNotReady"
)

// HostKey names a Host. The zero value stands for the administrator's host.
//
// +kubebuilder:object:generate=false
type HostKey struct {
	// Cluster is the provider's workspace.
	Cluster logicalcluster.Name
	Name    string
}

// String is "cluster/name".
func (k HostKey) String() string { return k.Cluster.String() + "/" + k.Name }

// Host names a Host of the export's provider. An empty name stands for the administrator's host.
func (k ExportKey) Host(name string) HostKey {
	if name == "" {
		return HostKey{}
	}
	return HostKey{Cluster: k.Cluster, Name: name}
}

// Hosts says where a blueprint's resources with target host are.
type Hosts struct {
	// names are Hosts of this workspace. The blueprint is compiled against the kinds of the first one. Without names, it uses the
	// administrator's host.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=253
	// +listType=atomic
	Names []string `json:"names,omitempty"`

	// select is a ${} expression over schema that gives one of the names. Without it, a new instance gets the first Host that is
	// not unschedulable. An instance stays on its host when the expression changes.
	//
	// +optional
	Select string `json:"select,omitempty"`

	// namespaces says where children go on the host. AsWritten uses the template's namespace. With Isolated, krop creates
	// namespaces that no other consumer shares. The default is Isolated if resources on the host need a namespace, none names one, and
	// the pipeline has no composite.
	//
	// +optional
	Namespaces HostNamespaces `json:"namespaces,omitempty"`

	// namespaceLabels are set on each isolated namespace before its first child, such as those of Pod Security.
	//
	// +optional
	// +kubebuilder:validation:MaxProperties=32
	NamespaceLabels map[string]string `json:"namespaceLabels,omitempty"`

	// namespaceObjects are created in each isolated namespace before its first child, such as a ResourceQuota or a NetworkPolicy. They
	// have no expressions, and belong to no instance. krop never deletes them.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=16
	// +listType=atomic
	NamespaceObjects []runtime.RawExtension `json:"namespaceObjects,omitempty"`
}

// HostNamespaces says which namespaces children on a host are in.
//
// +kubebuilder:validation:Enum=AsWritten;Isolated
type HostNamespaces string

const (
	// NamespacesAsWritten uses the namespaces of the templates. All consumers share them.
	NamespacesAsWritten HostNamespaces = "AsWritten"
	// NamespacesIsolated gives each namespace of each consumer its own namespace on the host.
	NamespacesIsolated HostNamespaces = "Isolated"
)

// AnnotationConsumerPath, on an isolated namespace, is the path of the consumer's workspace. It is for people and for cost tools.
const AnnotationConsumerPath = Prefix + "consumer-path"

// Labels of an isolated namespace, for the policies of the host's operator.
const (
	// LabelIsolatedProvider is the logical cluster of the provider's workspace.
	LabelIsolatedProvider = Prefix + "isolated-provider"
	// LabelIsolatedConsumer is the logical cluster of the consumer's workspace.
	LabelIsolatedConsumer = Prefix + "isolated-consumer"
)

// AnnotationNamespaceSetup marks one of a blueprint's namespaceObjects, and has a hash of what krop has applied.
const AnnotationNamespaceSetup = Prefix + "namespace-setup"
