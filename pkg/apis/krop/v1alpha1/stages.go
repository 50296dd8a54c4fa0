package v1alpha1

import (
	"fmt"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// StageRest is the name of the last stage, which has the instances that match no other.
const StageRest = "rest"

// ReasonRolloutWaiting is the reason of ConditionRolledOut while a stage soaks, or needs approval.
const ReasonRolloutWaiting = "RolloutWaiting"

// StageSelector says which instances a stage has. A nested instance goes by its outermost parent.
type StageSelector struct {
	// workspaces are patterns for the path of an instance's workspace, such as root:*:staging. A * matches within one name of the
	// path. Without the list, all workspaces match.
	//
	// +optional
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MaxLength=512
	// +listType=atomic
	Workspaces []string `json:"workspaces,omitempty"`

	// namespaces are patterns for an instance's namespace, such as test-*. Without the list, all namespaces match.
	//
	// +optional
	// +kubebuilder:validation:MinItems=1
	// +kubebuilder:validation:MaxItems=100
	// +kubebuilder:validation:items:MaxLength=63
	// +listType=atomic
	Namespaces []string `json:"namespaces,omitempty"`
}

// RolloutStage is a group of instances that gets a new revision before the later ones.
type RolloutStage struct {
	// name of the stage, such as staging.
	Name string `json:"name"`

	StageSelector `json:",inline"`

	// soak is how long the stage's instances must work with a new revision before the next stage begins, such as 2h.
	//
	// +optional
	Soak *metav1.Duration `json:"soak,omitempty"`

	// needsApproval lets the stage begin only after krop rollout approve.
	//
	// +optional
	NeedsApproval bool `json:"needsApproval,omitempty"`
}

// RolloutApproval lets stages begin, and ends the soaks before them.
type RolloutApproval struct {
	// revision is the only one that the approval counts for.
	Revision int64 `json:"revision"`

	// stages are the names of the approved stages.
	//
	// +kubebuilder:validation:MaxItems=11
	// +listType=atomic
	Stages []string `json:"stages"`
}

// StageState says how far a stage is with the rollout's revision.
//
// +kubebuilder:validation:Enum=Pending;NeedsApproval;Progressing;Soaking;Untried;Complete
type StageState string

const (
	// StagePending means that the rollout has not reached the stage.
	StagePending StageState = "Pending"
	// StageNeedsApproval means that the stage is next, and begins when it is approved.
	StageNeedsApproval StageState = "NeedsApproval"
	// StageProgressing means that the stage's steps have begun.
	StageProgressing StageState = "Progressing"
	// StageSoaking means that they have ended, and that its instances have to keep working.
	StageSoaking StageState = "Soaking"
	// StageUntried means that they have ended, but that no instance has shown that the revision works.
	StageUntried StageState = "Untried"
	// StageComplete means that the stage has the revision.
	StageComplete StageState = "Complete"
)

// StageStatus is the state of one stage.
type StageStatus struct {
	// name of the stage. The instances that match no stage are in one with the name rest.
	Name string `json:"name"`

	// selector that the state was computed for.
	//
	// +optional
	Selector StageSelector `json:"selector,omitzero"`

	// state is Pending, NeedsApproval, Progressing, Soaking, Untried or Complete.
	//
	// +optional
	State StageState `json:"state,omitempty"`

	// completedRevision is the last revision that the stage has completed. Its new instances get it until a rollout reaches the stage.
	//
	// +optional
	CompletedRevision int64 `json:"completedRevision,omitempty"`

	// instances is the number of its instances.
	Instances int32 `json:"instances"`

	// workspaces are the paths of their workspaces: the first ten, in alphabetical order.
	//
	// +optional
	// +listType=atomic
	Workspaces []string `json:"workspaces,omitempty"`
}

// MaxStageWorkspaces bounds StageStatus.Workspaces.
const MaxStageWorkspaces = 10

// DescribeMembers says who is in the stage.
func (s StageStatus) DescribeMembers() string {
	count := Count(int(s.Instances), "instance")
	switch len(s.Workspaces) {
	case 0:
		return count
	case MaxStageWorkspaces:
		return fmt.Sprintf("%s, for example in %s", count, strings.Join(s.Workspaces, ", "))
	default:
		return fmt.Sprintf("%s in %s", count, strings.Join(s.Workspaces, ", "))
	}
}
