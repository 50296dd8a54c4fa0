package v1alpha1

// UpdatePolicy says how a child follows a change of its rendered template.
//
// +kubebuilder:validation:Enum=InPlace;Replace;RunOnce
type UpdatePolicy string

const (
	// UpdateInPlace updates the child. A change of an immutable field is rejected.
	UpdateInPlace UpdatePolicy = "InPlace"
	// UpdateReplace deletes the child and creates it again if a field can't be updated.
	UpdateReplace UpdatePolicy = "Replace"
	// UpdateRunOnce creates a new child for each change, and none for a finished one that was cleaned up.
	UpdateRunOnce UpdatePolicy = "RunOnce"
)

// Replaces says whether an update may delete the child.
func (p UpdatePolicy) Replaces() bool { return p == UpdateReplace || p == UpdateRunOnce }

// FinalizerRun keeps a child with UpdateRunOnce on the host until krop has stored how it has ended.
const FinalizerRun = Prefix + "run-once"

// AnnotationRepeatOn has a hash of the result of repeatOn for which a child with UpdateRunOnce was created.
const AnnotationRepeatOn = Prefix + "repeat-on"
