package v1alpha1

import (
	"github.com/kcp-dev/logicalcluster/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Function is a composition function that speaks Crossplane's protocol. The blueprints of the same workspace can name it in the steps of
// spec.pipeline. A new version of a function is a new Function.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=functions,singular=function,categories=krop
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Address",type=string,JSONPath=`.spec.address`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Image",type=string,priority=1,JSONPath=`.spec.image`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Function struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says where the function runs.
	//
	// +kubebuilder:validation:Required
	Spec FunctionSpec `json:"spec"`

	// status says whether krop reaches it.
	//
	// +optional
	Status FunctionStatus `json:"status,omitempty"`
}

// FunctionList is a list of Functions.
//
// +kubebuilder:object:root=true
type FunctionList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Function `json:"items"`
}

// FunctionSpec has either an address or an image.
type FunctionSpec struct {
	// address is the host:port of a function that you run. krop's administrator has to allow it. It needs either tlsSecretRef or
	// plaintext, and is immutable.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=260
	Address string `json:"address,omitempty"`

	// tlsSecretRef names the Secret in this workspace with which krop calls the address. ca.crt verifies the function, and tls.crt and
	// tls.key are the client certificate.
	//
	// +optional
	TLSSecretRef *SecretReference `json:"tlsSecretRef,omitempty"`

	// plaintext calls the address without TLS. krop's administrator has to allow that separately.
	//
	// +optional
	Plaintext bool `json:"plaintext,omitempty"`

	// image is a container image that krop runs on a host, as REPOSITORY@sha256:DIGEST. It is immutable.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=512
	Image string `json:"image,omitempty"`

	// host names the Host of this workspace that runs the image, in its namespace krop-functions. By default, the administrator's host does. It is immutable.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Host string `json:"host,omitempty"`

	// runtime has settings for the pods of an image. It can be changed, and upgrades of a package keep it.
	//
	// +optional
	Runtime *FunctionRuntime `json:"runtime,omitempty"`
}

// SecretReference names a Secret.
type SecretReference struct {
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
}

// FunctionStatus is what krop knows of a function.
type FunctionStatus struct {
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

// Reasons of the condition Ready of a Function, beside ReasonConnected and ReasonSecretUnavailable.
const (
	// ReasonFunctionUnreachable says that the function doesn't answer, or that TLS fails.
	ReasonFunctionUnreachable = "FunctionUnreachable"
	// ReasonAddressNotAllowed says that krop's administrator has not allowed the address.
	ReasonAddressNotAllowed = "AddressNotAllowed"
	// ReasonCertificateRejected says that the Secret lacks a key, or that its content can't be parsed.
	ReasonCertificateRejected = "CertificateRejected"
)

// ReasonCallFailed is that of an event of a Function. It has the error that the function has answered a call with.
const ReasonCallFailed = "CallFailed"

// FunctionKey names a Function.
//
// +kubebuilder:object:generate=false
type FunctionKey struct {
	// Cluster is the provider's workspace.
	Cluster logicalcluster.Name
	Name    string
}

// String is "cluster/name".
func (k FunctionKey) String() string { return k.Cluster.String() + "/" + k.Name }
