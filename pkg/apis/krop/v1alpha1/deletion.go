package v1alpha1

// Cause says why an instance or a child is no longer wanted.
type Cause string

// Somebody has asked for a deletion.
const (
	// CauseInstanceDeleted says that the instance is being deleted.
	CauseInstanceDeleted Cause = "InstanceDeleted"
	// CauseInstanceChanged says that a user has changed the instance, so that it no longer needs the child.
	CauseInstanceChanged Cause = "InstanceChanged"
	// CauseBlueprintDeleted says that the provider has deleted the blueprint with its instances.
	CauseBlueprintDeleted Cause = "BlueprintDeleted"
	// CauseNamespaceDeleted says that krop has seen the instance's namespace being deleted.
	CauseNamespaceDeleted Cause = "NamespaceDeleted"
	// CauseProviderDeleted says that krop has seen the provider's workspace being deleted.
	CauseProviderDeleted Cause = "ProviderDeleted"
	// CauseBindingDeleted says that krop has seen the consumer's last binding being deleted, and that it is gone.
	CauseBindingDeleted Cause = "BindingDeleted"
	// CauseDataLossAllowed is CauseRevisionChanged for a resource that the annotation allow-data-loss has named.
	CauseDataLossAllowed Cause = "DataLossAllowed"
	// CauseOrphanDeleted says that a provider or an administrator has deleted the Orphan.
	CauseOrphanDeleted Cause = "OrphanDeleted"
)

// The plan has changed, and nobody has asked to delete data.
const (
	// CauseRevisionChanged says that another revision of the blueprint no longer has the child.
	CauseRevisionChanged Cause = "RevisionChanged"
	// CauseNoConsent says that an update of the instance has dropped the child, or may have, and that no consent has named it.
	CauseNoConsent Cause = "NoConsent"
	// CauseReferenceChanged says that an object that the instance reads has changed.
	CauseReferenceChanged Cause = "ReferenceChanged"
)

// Something is absent. It may be on another shard, or in a newer backup.
const (
	// CauseBindingAbsent says that the consumer has no binding, and that krop has not seen it being deleted.
	CauseBindingAbsent Cause = "BindingAbsent"
	// CauseBindingOrphaned says that the binding was deleted with --cascade=orphan.
	CauseBindingOrphaned Cause = "BindingOrphaned"
	// CauseNamespaceAbsent says that the instance's namespace doesn't exist.
	CauseNamespaceAbsent Cause = "NamespaceAbsent"
	// CauseProviderAbsent says that the provider's workspace denies krop access, and has no binding to krop's API.
	CauseProviderAbsent Cause = "ProviderAbsent"
	// CauseInstanceAbsent says that the child's instance is not in etcd.
	CauseInstanceAbsent Cause = "InstanceAbsent"
	// CauseNotInInventory says that the child's instance exists, and doesn't list the child.
	CauseNotInInventory Cause = "NotInInventory"
)

// ReasonOrphaned is the reason of the conditions of an instance that is an orphan.
const ReasonOrphaned = "Orphaned"

// DataMark says whether a child holds data. A child without it counts as one that does.
type DataMark string

const (
	// DataNone is for children that can be created again without a loss.
	DataNone DataMark = "false"
	// DataAssumed is for custom resources and kinds from an APIExport of which the blueprint says nothing.
	DataAssumed DataMark = "assumed"
	// DataHeld is for holdsData: true, and for children in which krop has detected data.
	DataHeld DataMark = "true"
)

// With these annotations a child describes itself, in case krop's storage is restored or lost.
const (
	// AnnotationInstance is the InstanceKey of the child's instance.
	AnnotationInstance = Prefix + "instance"
	// AnnotationHoldsData is the child's DataMark.
	AnnotationHoldsData = Prefix + "holds-data"
	// AnnotationInstanceProtected is "true" if the child's instance is protected, or is part of one that is. Otherwise it is "false".
	AnnotationInstanceProtected = Prefix + "instance-protected"
	// AnnotationDeletionPolicy is the child's DeletionPolicy.
	AnnotationDeletionPolicy = Prefix + "deletion-policy"
	// AnnotationCreation, on a child in a consumer's workspace, differs each time that krop creates the child. It tells a user's copy
	// of the child from one that krop has created after a backup.
	AnnotationCreation = Prefix + "creation"
	// AnnotationCause, on a nested instance, is the Cause of the last update that its parent has made.
	AnnotationCause = Prefix + "cause"
	// AnnotationBindings has the UIDs of the consumer's bindings, on a child in its workspace with the policy Retain. Once they are
	// deleted, krop can't reach the child to mark it as retained.
	AnnotationBindings = Prefix + "bindings"
)
