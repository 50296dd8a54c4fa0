package v1alpha1

import metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

// Package installs blueprints, Functions and Operations from an OCI registry in this workspace, with the packages that they depend on.
// krop chooses the versions when the spec changes, and keeps their content.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=packages,singular=package,categories=krop
// +kubebuilder:printcolumn:name="Version",type=string,JSONPath=`.status.version`
// +kubebuilder:printcolumn:name="Revision",type=integer,JSONPath=`.status.revision`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Source",type=string,priority=1,JSONPath=`.spec.source`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Package struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what to install.
	//
	// +kubebuilder:validation:Required
	Spec PackageSpec `json:"spec"`

	// status says what is installed, and what it waits for.
	//
	// +optional
	Status PackageStatus `json:"status,omitempty"`
}

// PackageList is a list of Packages.
//
// +kubebuilder:object:root=true
type PackageList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Package `json:"items"`
}

// PackageSpec names a package, and says how to reach its registry.
type PackageSpec struct {
	// source is the repository, with its registry and without a tag. krop's administrator has to allow the registry's address.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=512
	Source string `json:"source"`

	// version is a semantic version, a range such as ^1.2, or a digest. When you change it, krop takes the highest version that all
	// Packages of the workspace accept. Installed dependencies stay unless a range forces them. krop upgrade looks for newer versions.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=256
	Version string `json:"version"`

	// pullSecretRef names a Secret of this workspace, as kubectl create secret docker-registry makes it. The author must be allowed to read it.
	//
	// +optional
	PullSecretRef *SecretReference `json:"pullSecretRef,omitempty"`

	// ca has certificates in PEM format that verify the registry, in addition to those of krop's system.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=32768
	CA string `json:"ca,omitempty"`

	// publicKey is a key of cosign in PEM format. The package and all of its dependencies must be signed with it.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	PublicKey string `json:"publicKey,omitempty"`

	// overrides are your settings for objects of the package and its dependencies. They hold for every version.
	//
	// +optional
	Overrides *PackageOverrides `json:"overrides,omitempty"`
}

// PackageOverrides are a provider's settings for the objects of a Package.
type PackageOverrides struct {
	// functions has settings for Functions with an image.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=100
	// +listType=map
	// +listMapKey=name
	Functions []FunctionOverride `json:"functions,omitempty"`
}

// FunctionOverride has the settings of one Function.
type FunctionOverride struct {
	// name of the Function in its package, without the suffix that krop gives to later versions.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name"`

	// runtime has fields that replace those of the Function's spec.runtime.
	Runtime FunctionRuntime `json:"runtime"`
}

// PackageStatus is what krop has chosen and installed.
type PackageStatus struct {
	// version of the package in the current revision.
	//
	// +optional
	Version string `json:"version,omitempty"`

	// revision is the number of the current revision.
	//
	// +optional
	Revision int64 `json:"revision,omitempty"`

	// revisions that krop keeps, the current one last.
	//
	// +optional
	// +listType=atomic
	Revisions []PackageRevision `json:"revisions,omitempty"`

	// pending is what the spec asks for, while that needs a change of other Packages. The current revision stays installed until then.
	//
	// +optional
	Pending *PendingRevision `json:"pending,omitempty"`

	// author is the user who has caused the current revision. krop installs it with that user's rights. kcp names the user since v0.33.
	//
	// +optional
	Author *PackageAuthor `json:"author,omitempty"`

	// objects of the current revision in the order of their installation, and those of earlier ones that stay.
	//
	// +optional
	// +listType=atomic
	Objects []PackageObject `json:"objects,omitempty"`

	// missingCRDs are the CRDs of the current revision that this workspace doesn't serve, and that none of its objects needs.
	//
	// +optional
	// +listType=atomic
	MissingCRDs []PackageObject `json:"missingCRDs,omitempty"`

	// providerLostAt is when krop has first seen that this workspace is being deleted, or no longer uses krop.
	//
	// +optional
	ProviderLostAt *metav1.Time `json:"providerLostAt,omitempty"`

	// observedGeneration is the generation that the conditions describe.
	//
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// conditions include Ready and, while that is false, Reconciling or Stalled.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// PackageRevision pins a package and its dependencies.
type PackageRevision struct {
	// number counts the revisions of this Package.
	Number int64 `json:"number"`

	// sequence orders the revisions of all Packages of the workspace. The latest one decides the version of what they share.
	Sequence int64 `json:"sequence"`

	// created is when krop has chosen these versions.
	Created metav1.Time `json:"created"`

	// cause says how the revision came about, if not by a change of the spec.
	//
	// +optional
	Cause string `json:"cause,omitempty"`

	// packages lists the chosen versions, each after its dependencies. The last one is the Package's own.
	//
	// +listType=atomic
	Packages []PinnedPackage `json:"packages"`

	// forOthers are the versions to which this revision moves other Packages. krop removes them once those have their own revisions.
	//
	// +optional
	// +listType=atomic
	ForOthers []PinnedPackage `json:"forOthers,omitempty"`

	// consents are annotations that allow harmful edits of blueprints, for this revision only. krop removes them once it is written.
	//
	// +optional
	Consents map[string]string `json:"consents,omitempty"`
}

// PendingRevision is a revision that waits for other Packages. It has no number yet.
type PendingRevision struct {
	// cause says what led to the pending change, unless that was an edit of the spec.
	//
	// +optional
	Cause string `json:"cause,omitempty"`

	// packages lists the chosen versions, each after its dependencies. The last one is the Package's own.
	//
	// +listType=atomic
	Packages []PinnedPackage `json:"packages"`

	// consents are annotations that allow harmful edits of blueprints, for the pending revision only.
	//
	// +optional
	Consents map[string]string `json:"consents,omitempty"`

	// author is the user who has asked for the pending change.
	//
	// +optional
	Author *PackageAuthor `json:"author,omitempty"`
}

// PinnedPackage is one version of a package.
type PinnedPackage struct {
	// name identifies the package in the workspace.
	Name string `json:"name"`

	// source is the repository that the package came from.
	Source string `json:"source"`

	// version of the package.
	Version string `json:"version"`

	// digest of the package's OCI manifest.
	Digest string `json:"digest"`

	// size is the stored size of the package, in bytes.
	Size int64 `json:"size"`

	// dependsOn has the version, range or digest that it needs of other packages, by their names.
	//
	// +optional
	DependsOn map[string]string `json:"dependsOn,omitempty"`

	// signedBy has the fingerprints of the keys whose signatures krop has verified.
	//
	// +optional
	// +listType=atomic
	SignedBy []string `json:"signedBy,omitempty"`
}

// PackageAuthor is a user as kcp has named it.
type PackageAuthor struct {
	// username of the user.
	Username string `json:"username"`

	// uid of the user.
	//
	// +optional
	UID string `json:"uid,omitempty"`

	// groups of the user.
	//
	// +optional
	// +listType=atomic
	Groups []string `json:"groups,omitempty"`

	// extra has further attributes of the user, from the authenticator.
	//
	// +optional
	Extra map[string][]string `json:"extra,omitempty"`
}

// PackageObject is a blueprint, a Function or an Operation of a package.
type PackageObject struct {
	// kind of the object.
	Kind string `json:"kind"`

	// name of the object.
	Name string `json:"name"`

	// package is the name of the package that contains the object.
	Package string `json:"package"`

	// state is Installed, Modified, NotReady, Pending, Blocked or Kept.
	State PackageObjectState `json:"state"`

	// reason says in one word why the object is Blocked or NotReady, or that it is Kept for lack of a right.
	//
	// +optional
	Reason string `json:"reason,omitempty"`

	// message explains the state.
	//
	// +optional
	Message string `json:"message,omitempty"`

	// command is a command line that you can run to unblock the object.
	//
	// +optional
	Command string `json:"command,omitempty"`
}

// PackageObjectState says how far an object of a package is.
type PackageObjectState string

const (
	// ObjectInstalled is as the package has it, and ready.
	ObjectInstalled PackageObjectState = "Installed"
	// ObjectModified was edited after its installation. The edit stays until an upgrade changes the object.
	ObjectModified PackageObjectState = "Modified"
	// ObjectNotReady is written, and is not ready or is being rolled out.
	ObjectNotReady PackageObjectState = "NotReady"
	// ObjectPending is not written yet, and needs nobody's help.
	ObjectPending PackageObjectState = "Pending"
	// ObjectBlocked can't be written until somebody acts.
	ObjectBlocked PackageObjectState = "Blocked"
	// ObjectKept is no longer part of the package, and stays since something needs it.
	ObjectKept PackageObjectState = "Kept"
)

const (
	// LabelPackage is on the objects of a package, and has its name.
	LabelPackage = Prefix + "package"
	// AnnotationPackageContent is on the objects of a package, and identifies what krop has last written.
	AnnotationPackageContent = Prefix + "package-content"
	// AnnotationRollbackTo, in a write of a Package, names the revision to return to. It is never stored.
	AnnotationRollbackTo = Prefix + "rollback-to"
	// AnnotationUpgrade, in a write of a Package, asks for the highest versions within the ranges. It has names of packages, separated by
	// commas, or * for the package and all of its dependencies. It is never stored.
	AnnotationUpgrade = Prefix + "upgrade"
	// AnnotationAllowBreakingOnce is AnnotationAllowBreaking for one write of a Package or a blueprint. It is never stored.
	AnnotationAllowBreakingOnce = Prefix + "allow-breaking-changes-once"
	// AnnotationAllowDataLossOnce is AnnotationAllowDataLoss for one write. It is never stored.
	AnnotationAllowDataLossOnce = Prefix + "allow-data-loss-once"
	// AnnotationAdopt, on a Package, names existing objects that it may overwrite, such as rgd/databases,operation/backup.
	AnnotationAdopt = Prefix + "adopt"
)

// Reasons of the condition Ready of a Package, beside ReasonDeleting.
const (
	// ReasonInstalled says that all objects are written and ready.
	ReasonInstalled = "Installed"
	// ReasonInstalling says that some objects are not written or not ready yet.
	ReasonInstalling = "Installing"
	// ReasonBlocked says that an object needs a right, a CRD or a binding, or is rejected.
	ReasonBlocked = "Blocked"
	// ReasonVersionConflict says that another Package, written at the same time, needs other versions.
	ReasonVersionConflict = "VersionConflict"
	// ReasonWaitingForPackages says that the version in the spec needs a change of other Packages.
	ReasonWaitingForPackages = "WaitingForPackages"
)

// Reasons of an object of a Package. One that is NotReady has the reason of its own condition.
const (
	// ReasonNeedsRight says that krop's user or the Package's author lacks a right.
	ReasonNeedsRight = "NeedsRight"
	// ReasonNeedsCRD says that a CRD of the package has to be applied.
	ReasonNeedsCRD = "NeedsCRD"
	// ReasonNeedsBinding says that the workspace has to bind the API of another blueprint.
	ReasonNeedsBinding = "NeedsBinding"
	// ReasonNeedsConsent says that an annotation of the Package has to allow the write.
	ReasonNeedsConsent = "NeedsConsent"
	// ReasonNotInstallable says that the object is invalid, or belongs to another Package.
	ReasonNotInstallable = "NotInstallable"
)

// Current is the revision that krop installs; nil if there is none.
func (s *PackageStatus) Current() *PackageRevision {
	if len(s.Revisions) == 0 {
		return nil
	}
	return &s.Revisions[len(s.Revisions)-1]
}

// Root is the package that the Package names.
func (r *PackageRevision) Root() PinnedPackage {
	if len(r.Packages) == 0 {
		return PinnedPackage{}
	}
	return r.Packages[len(r.Packages)-1]
}

// PackageChanges is what a write of a Package would do. See ParameterChanges.
//
// +kubebuilder:object:generate=false
type PackageChanges struct {
	// packages of the workspace whose version would change.
	Packages []VersionChange `json:"packages,omitempty"`
	// objects that would change, or that would stay although the package no longer has them.
	Objects []ObjectChange `json:"objects,omitempty"`
	// others names the other Packages that would get a new revision.
	Others []string `json:"others,omitempty"`
	// waitsFor names the Packages that have to change before any of this happens.
	WaitsFor []string `json:"waitsFor,omitempty"`
}

// VersionChange is a package before and after. A new one has no From, and one that is no longer needed has no To.
//
// +kubebuilder:object:generate=false
type VersionChange struct {
	Name string `json:"name"`
	From string `json:"from,omitempty"`
	To   string `json:"to,omitempty"`
	// message says what else differs: the source, or the digest of the same version.
	Message string `json:"message,omitempty"`
}

// ObjectChange is what would happen to an object of a package.
//
// +kubebuilder:object:generate=false
type ObjectChange struct {
	Kind string `json:"kind"`
	Name string `json:"name"`
	// action is Create, Adopt, Update or Delete; Release for an object that stays.
	Action ChangeAction `json:"action"`
	// message says what the object would wait for, or why it stays.
	Message string `json:"message,omitempty"`
	// fields of the object that would change.
	Fields []FieldChange `json:"fields,omitempty"`
	// instances is what would happen to those of a blueprint; nil if that can't be known yet.
	Instances *BlueprintChanges `json:"instances,omitempty"`
}

// PackageContents is the resource under which krop's storage has the content of packages. It is not served.
const PackageContents = "packagecontents"
