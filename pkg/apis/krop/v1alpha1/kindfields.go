package v1alpha1

// KindFields chooses fields of a resource's kind for the published kind. A path looks like storage.size or users[*].name.
// The path * stands for all fields.
type KindFields struct {
	// resource is the id of a resource that has the template of a custom resource, and no forEach.
	//
	// +kubebuilder:validation:Required
	Resource string `json:"resource"`

	// spec has the paths below the kind's spec that consumers can set. krop adds their values to the template. If the kind has
	// no spec, the paths begin at its top level.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=1024
	// +listType=atomic
	Spec []string `json:"spec,omitempty"`

	// status has the paths below the kind's status that krop copies to the instance. The path conditions adds the object's
	// conditions, except for the types that the instance has itself.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=1024
	// +listType=atomic
	Status []string `json:"status,omitempty"`

	// except leaves out parts of the chosen fields. Its paths begin with spec or status.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=1024
	// +listType=atomic
	Except []string `json:"except,omitempty"`

	// checksum identifies the subfields of the chosen fields, so that a new version of the kind cannot add any. It is required
	// if there are subfields. krop import writes it, and krop validate names it.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	Checksum string `json:"checksum,omitempty"`

	// namespaces says what a namespace means that a consumer writes into a reference, such as passwordSecretRef.namespace. With
	// Isolated, it is the consumer's own on the host. The default, AsWritten, passes it on.
	//
	// +optional
	Namespaces HostNamespaces `json:"namespaces,omitempty"`
}
