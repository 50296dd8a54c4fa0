package v1alpha1

import (
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

const (
	// DefaultBeforeDeletionTimeout is enough for the dump of a database of many gigabytes.
	DefaultBeforeDeletionTimeout = time.Hour
	// MaxBeforeDeletionTimeout bounds how long a provider can hold up the deletion of a consumer's namespace.
	MaxBeforeDeletionTimeout = 24 * time.Hour
)

// BeforeDeletion makes a resource a step of its instance's deletion.
type BeforeDeletion struct {
	// timeout is how long the other children wait for it, such as 10m. The default is 1h, and the maximum 24h.
	//
	// +optional
	Timeout *metav1.Duration `json:"timeout,omitempty"`
}

// ReasonBeforeDeletionRunning says that a deletion waits for a resource with beforeDeletion. The condition Progressing has it, and so
// has the row of a nested instance, at any depth.
const ReasonBeforeDeletionRunning = "BeforeDeletionRunning"

// ReasonBeforeDeletionFailed is that of the event and of the condition Progressing which say that an instance's data stays.
const ReasonBeforeDeletionFailed = "BeforeDeletionFailed"

// AnnotationKeptBecause says on a child with data how a resource with beforeDeletion has failed. Its Orphan repeats that.
const AnnotationKeptBecause = Prefix + "kept-because"

// BeforeDeletionPhase says how far the resources with beforeDeletion are.
type BeforeDeletionPhase string

const (
	// BeforeDeletionPending lasts until the deletion comes to the children.
	BeforeDeletionPending BeforeDeletionPhase = "Pending"
	// BeforeDeletionRunning keeps all other children.
	BeforeDeletionRunning BeforeDeletionPhase = "Running"
	// BeforeDeletionSucceeded says that all were ready.
	BeforeDeletionSucceeded BeforeDeletionPhase = "Succeeded"
	// BeforeDeletionSkipped says that none had to run, or was allowed to.
	BeforeDeletionSkipped BeforeDeletionPhase = "Skipped"
	// BeforeDeletionFailed makes orphans of the children with data.
	BeforeDeletionFailed BeforeDeletionPhase = "Failed"
)

// BeforeDeletionStatus is stored before each of its phases has an effect.
type BeforeDeletionStatus struct {
	// phase is Pending, Running, Succeeded, Skipped or Failed.
	Phase BeforeDeletionPhase `json:"phase" description:"Pending, Running, Succeeded, Skipped or Failed."`
	// startedAt is when the timeouts began.
	StartedAt *metav1.Time `json:"startedAt,omitempty" description:"When their timeouts began."`
	// message says what has failed.
	Message string `json:"message,omitempty" description:"What has failed."`
}

// IsOpen says whether the other children have to wait. The status may be nil.
func (s *BeforeDeletionStatus) IsOpen() bool {
	return s != nil && (s.Phase == BeforeDeletionPending || s.Phase == BeforeDeletionRunning)
}

// Failure is empty unless the phase is Failed. The status may be nil.
func (s *BeforeDeletionStatus) Failure() string {
	if s == nil || s.Phase != BeforeDeletionFailed {
		return ""
	}
	return s.Message
}
