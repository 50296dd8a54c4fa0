package v1alpha1

import "k8s.io/apimachinery/pkg/types"

// Names in pipelines that have a composite.
const (
	// FunctionAutoReady is built into krop. A step that calls it needs no Function.
	FunctionAutoReady = "auto-ready"
	// KeyConnectionSecret is the key under which the pipeline produces the Secret with the instance's connection details.
	KeyConnectionSecret = "krop-connection-secret"

	// LabelClaimName has the name of the instance that is the claim of an object. The name of the label is Crossplane's.
	LabelClaimName = "crossplane.io/claim-name"
	// LabelClaimNamespace has the namespace that functions see as that of the claim.
	LabelClaimNamespace = "crossplane.io/claim-namespace"
	// AnnotationExternalName has the name of the object that a managed resource stands for, such as a database.
	AnnotationExternalName = "crossplane.io/external-name"
	// AnnotationIsolated is "true" on a child to which the option isolate applies. It stays when krop releases the child.
	AnnotationIsolated = Prefix + "isolated"

	// ConditionExternalShared is true while a child stands for the same external object as a child of another consumer, although its
	// blueprint doesn't say so. Otherwise an instance doesn't have it.
	ConditionExternalShared = "ExternalObjectShared"
	// ReasonSameExternalName is the reason of ConditionExternalShared.
	ReasonSameExternalName = "SameExternalName"
	// ReasonNotValidYet says that a produced child lacks a value that a sibling may still provide.
	ReasonNotValidYet = "NotValidYet"
)

// CompositeScope is the scope of a CompositeResourceDefinition.
//
// +kubebuilder:validation:Enum=Namespaced;Cluster;LegacyCluster
type CompositeScope string

// The scopes have Crossplane's names.
const (
	CompositeNamespaced    CompositeScope = "Namespaced"
	CompositeCluster       CompositeScope = "Cluster"
	CompositeLegacyCluster CompositeScope = "LegacyCluster"
)

// Composite describes the composite resource that functions get in place of the instance.
type Composite struct {
	// kind of the composite. The default is the instance's.
	//
	// +optional
	Kind string `json:"kind,omitempty"`

	// scope of the composite. The default is the instance's. LegacyCluster is a composite of Crossplane v1: a namespaced instance is
	// its claim.
	//
	// +optional
	Scope CompositeScope `json:"scope,omitempty"`

	// connectionSecretsNamespace is the namespace that functions see in the composite's writeConnectionSecretToRef. The default is the
	// instance's isolated namespace.
	//
	// +optional
	ConnectionSecretsNamespace string `json:"connectionSecretsNamespace,omitempty"`

	// connectionSecretKeys are the connection details that reach the consumer. The default is all of them.
	//
	// +optional
	// +listType=atomic
	ConnectionSecretKeys []string `json:"connectionSecretKeys,omitempty"`

	// isolate keeps what a claim refers to within its consumer. Selectors that are made from its values match only this consumer's
	// objects, and the Secrets that it names are in its isolated namespace. Instances that exist already stay as they are.
	//
	// +optional
	Isolate bool `json:"isolate,omitempty"`
}

// CompositeIdentity has the values from which functions make names.
type CompositeIdentity struct {
	// name of the composite.
	Name string `json:"name" description:"Its name."`

	// namespace of the composite, if it is namespaced.
	//
	// +optional
	Namespace string `json:"namespace,omitempty" description:"Its namespace, if it is namespaced."`

	// uid of the composite.
	//
	// +optional
	UID types.UID `json:"uid,omitempty" description:"Its uid."`

	// root is the name of the outermost composite, for the label crossplane.io/composite.
	//
	// +optional
	Root string `json:"root,omitempty" description:"The name of the outermost composite."`

	// claimName is the name of the outermost composite's claim, if it has one.
	//
	// +optional
	ClaimName string `json:"claimName,omitempty" description:"The name of that composite's claim."`

	// claimNamespace is the namespace of that claim.
	//
	// +optional
	ClaimNamespace string `json:"claimNamespace,omitempty" description:"The namespace of that claim."`

	// children has the names that objects on the host keep, by the first id of their resources. It is only set if templates have
	// taken them over. name, namespace and uid are then those of the operator's object.
	//
	// +optional
	Children *map[string]string `json:"children,omitempty" description:"The names that the children of templates keep on the host, by the first id of their resources."` // a pointer keeps the type comparable
}
