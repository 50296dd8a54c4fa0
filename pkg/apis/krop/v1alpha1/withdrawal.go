package v1alpha1

const (
	// ConditionDeletionFinal is true from before krop deletes a blueprint's instances or its APIExport. Otherwise there is no such
	// condition, and removing AnnotationWaitForOthers cancels the deletion.
	ConditionDeletionFinal = "DeletionFinal"
	// ReasonDeletionCancelled is the event of a blueprint that is no longer being deleted.
	ReasonDeletionCancelled = "DeletionCancelled"
)
