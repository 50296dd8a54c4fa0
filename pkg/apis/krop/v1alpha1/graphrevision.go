package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// GraphRevision is an accepted version of a blueprint. krop creates one whenever a blueprint, or a kind that it uses,
// has changed and compiles. It never changes, and users can only read it. Each instance is composed with one revision,
// which its status.composition.graphRevision names.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=graphrevisions,singular=graphrevision,shortName=gr,categories=krop
// +kubebuilder:printcolumn:name="Blueprint",type=string,JSONPath=`.spec.blueprint`
// +kubebuilder:printcolumn:name="Revision",type=integer,JSONPath=`.spec.revision`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type GraphRevision struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is the accepted blueprint, with the kinds and claims that it needs.
	//
	// +kubebuilder:validation:Required
	Spec GraphRevisionSpec `json:"spec"`
}

// GraphRevisionList is a list of revisions.
//
// +kubebuilder:object:root=true
type GraphRevisionList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []GraphRevision `json:"items"`
}

// GraphRevisionSpec has all that is needed to compile the blueprint again as it was accepted.
type GraphRevisionSpec struct {
	// blueprint is the name of the ResourceGraphDefinition.
	Blueprint string `json:"blueprint"`

	// revision is the number of the revision. The first one is 1.
	//
	// +kubebuilder:validation:Minimum=1
	Revision int64 `json:"revision"`

	// specHash identifies the blueprint's spec.
	SpecHash string `json:"specHash"`

	// graph is the blueprint's spec.
	//
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Graph ResourceGraphDefinitionSpec `json:"graph"`

	// kinds are the kinds of the blueprint's resources, as their planes served them.
	//
	// +optional
	// +listType=atomic
	Kinds []RevisionKind `json:"kinds,omitempty"`

	// permissionClaims are what consumers have to accept for the resources in their workspaces. The identities of the
	// claimed APIs are resolved when the blueprint is published.
	//
	// +optional
	// +listType=atomic
	PermissionClaims []PermissionClaim `json:"permissionClaims,omitempty"`

	// allowDataLoss has the ids of the resources that the annotation allow-data-loss has named, each with the last revision up to
	// this one for which it did. So it also counts for an instance that skips that revision.
	//
	// +optional
	AllowDataLoss map[string]int64 `json:"allowDataLoss,omitempty"`

	// firstIds maps the ids of resources that were renamed with previousId, in this revision or before, to the id that each had
	// first. The names of its children are made from that.
	//
	// +optional
	FirstIDs map[string]string `json:"firstIds,omitempty"`
}

// RevisionKind is a kind that a revision was compiled against.
type RevisionKind struct {
	// target is the plane that was asked for the kind.
	Target Target `json:"target"`

	// apiVersion of the kind.
	APIVersion string `json:"apiVersion"`

	// kind is the name of the kind, such as Deployment.
	Kind string `json:"kind"`

	// resource is the plural resource name of the kind.
	//
	// +optional
	Resource string `json:"resource,omitempty"`

	// namespaced says whether its objects live in namespaces.
	//
	// +optional
	Namespaced bool `json:"namespaced,omitempty"`
	// managed says that the kind is in the category managed: its objects stand for resources outside the cluster.
	//
	// +optional
	Managed bool `json:"managed,omitempty"`

	// hash identifies resource, scope and schema of the kind. It is empty if the plane did not serve the kind.
	//
	// +optional
	Hash string `json:"hash,omitempty"`

	// document identifies the OpenAPI document in which the plane described the kind.
	//
	// +optional
	Document string `json:"document,omitempty"`

	// schemaHash names the kind's schema in krop's storage.
	//
	// +optional
	SchemaHash string `json:"schemaHash,omitempty"`

	// export is the APIExport that the kind is from, if the workspace has bound it from one.
	//
	// +optional
	Export *ExportReference `json:"export,omitempty"`
}

// ExportReference names an APIExport.
type ExportReference struct {
	// cluster is the logical cluster of the export's workspace.
	Cluster string `json:"cluster"`

	// name of the export.
	Name string `json:"name"`
}
