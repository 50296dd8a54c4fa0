package v1alpha1

import "k8s.io/apimachinery/pkg/runtime"

// KeptStatusDescription marks the fields of KeptSchema.Status in the published schema.
const KeptStatusDescription = "Not set since the provider's rollback."

// KeptSchema is the part of an API that outlasts a rollback. Consumers keep their values in it, and the resources do not see them.
type KeptSchema struct {
	// fields are those of the revisions that were rolled back. The API also has each of them that schema.spec lacks, as an optional
	// field. The first definition of a field counts.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=8
	// +listType=atomic
	Fields []SpecFields `json:"fields,omitempty"`

	// status lists fields of the status that stay declared, without a type or a value.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=1024
	// +listType=atomic
	Status []KeptStatusField `json:"status,omitempty"`

	// readAs is set if the resources were written for one of previousVersions. They read instances in that version.
	//
	// +optional
	ReadAs *VersionFields `json:"readAs,omitempty"`
}

// KeptStatusField is a field of the status that no expression computes.
type KeptStatusField struct {
	// path has the names that lead from status to the field, without the indexes of lists.
	//
	// +kubebuilder:validation:MinItems=1
	// +listType=atomic
	Path []string `json:"path"`
}

// SpecFields describes the spec of instances.
type SpecFields struct {
	// spec describes the fields, in SimpleSchema.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Spec runtime.RawExtension `json:"spec,omitempty"`

	// types are the SimpleSchema types that spec can name.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Types runtime.RawExtension `json:"types,omitempty"`

	// from takes more fields from the kind of a resource.
	//
	// +optional
	From *KindFields `json:"from,omitempty"`
}

// VersionFields describes the spec of instances in one version.
type VersionFields struct {
	// apiVersion is the version, such as v1alpha1.
	APIVersion string `json:"apiVersion"`

	SpecFields `json:",inline"`
}
