package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
)

const (
	// AnnotationGraphRevision, on an instance, chooses its revision: a number, or RevisionLatest. It is kro's.
	AnnotationGraphRevision = "kro.run/graph-revision"
	// RevisionLatest, as the value of AnnotationGraphRevision, lets an instance follow the newest revision.
	RevisionLatest = "latest"
)

// RolloutStrategy says who moves instances to a new revision.
//
// +kubebuilder:validation:Enum=Latest;Manual
type RolloutStrategy string

const (
	// RolloutLatest moves all instances, step by step.
	RolloutLatest RolloutStrategy = "Latest"
	// RolloutManual leaves it to the users of the instances.
	RolloutManual RolloutStrategy = "Manual"
)

// Rollout says how instances get a new revision of the blueprint. It is no part of the revision.
type Rollout struct {
	// strategy is Latest or Manual. With Latest (the default), krop moves the instances to a new revision step by step. With
	// Manual, an instance keeps its revision until its annotation kro.run/graph-revision names another one.
	//
	// +optional
	Strategy RolloutStrategy `json:"strategy,omitempty"`

	// steps are how many instances get a new revision before the next step begins: numbers, or percentages of all instances.
	// The default is [1, "10%", "100%"], with at most a quarter of the instances restarting at a time. After the last step, all
	// others follow.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=20
	// +listType=atomic
	Steps []intstr.IntOrString `json:"steps,omitempty"`

	// stages divide the instances into groups that get a new revision one after another. The steps run inside each. An instance
	// belongs to the first stage that matches it, and those that match none go last.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=10
	// +listType=atomic
	Stages []RolloutStage `json:"stages,omitempty"`

	// approval is set by krop rollout approve.
	//
	// +optional
	Approval *RolloutApproval `json:"approval,omitempty"`

	// stepTimeout is how long instances may take until they are ready again with the new revision, such as 5m. After that, the
	// rollout stops. The default is 10m.
	//
	// +optional
	StepTimeout *metav1.Duration `json:"stepTimeout,omitempty"`

	// minReadySeconds is how long an instance must stay ready before the next step begins, if the revision has changed one of its
	// workloads or custom resources. A relapse starts the time again, and a second one stops the rollout. The default is 60, and 0
	// turns the wait off. The last step only waits if the field is set.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	MinReadySeconds *int32 `json:"minReadySeconds,omitempty"`

	// maxFailedConsumers is how many consumers may have instances that fail with the new revision before the rollout stops. The
	// other instances of such a consumer keep their revision. The default is 0: the rollout stops if any instance fails.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	MaxFailedConsumers int32 `json:"maxFailedConsumers,omitempty"`

	// paused keeps krop from moving further instances.
	//
	// +optional
	Paused bool `json:"paused,omitempty"`

	// restartedAt is set by krop rollout restart. A new value makes a new revision with the same content, which is rolled out
	// from the first step.
	//
	// +optional
	RestartedAt *metav1.Time `json:"restartedAt,omitempty"`
}

// RolloutState is what a rollout does.
//
// +kubebuilder:validation:Enum=Complete;Progressing;Waiting;Paused;Stopped
type RolloutState string

const (
	// RolloutComplete means that all instances that can have the revision have it.
	RolloutComplete RolloutState = "Complete"
	// RolloutProgressing means that instances are being moved.
	RolloutProgressing RolloutState = "Progressing"
	// RolloutWaiting means that a stage soaks, or needs approval.
	RolloutWaiting RolloutState = "Waiting"
	// RolloutPaused means that instances are not moved, because of spec.rollout.paused or because the whole blueprint is paused.
	RolloutPaused RolloutState = "Paused"
	// RolloutStopped means that an instance was ready, and is not with the new revision. No further instances are moved.
	RolloutStopped RolloutState = "Stopped"
)

// RolloutStatus says how far instances have got a revision.
type RolloutStatus struct {
	// state is Complete, Progressing, Waiting, Paused or Stopped.
	State RolloutState `json:"state"`

	// temporary says that the rollout has stopped since a function or a plane did not answer for a whole step. The instances of that
	// step keep trying, and the rollout continues when the outage is over.
	//
	// +optional
	Temporary bool `json:"temporary,omitempty"`

	// strategy that the state was computed for.
	//
	// +optional
	Strategy RolloutStrategy `json:"strategy,omitempty"`

	// revision is the revision that instances are moved to.
	Revision int64 `json:"revision"`

	// completedRevision is the last revision that all instances got. Instances that are not moved yet have it, and so do new
	// instances while the rollout is stopped.
	//
	// +optional
	CompletedRevision int64 `json:"completedRevision,omitempty"`

	// previousRevision is the revision that all instances had before completedRevision. krop rollback returns to it.
	//
	// +optional
	PreviousRevision int64 `json:"previousRevision,omitempty"`

	// position up to which instances may be moved. Each instance has a fixed position from 0 to 4294967295.
	//
	// +optional
	Position int64 `json:"position,omitempty"`

	// untried says that no instance has stayed ready with the revision yet. If the rollout is complete all the same, it has skipped
	// instances, and begins again when one returns.
	//
	// +optional
	Untried bool `json:"untried,omitempty"`

	// first are the UIDs of the instances that try the revision while others are skipped. They take the first positions.
	//
	// +optional
	// +listType=atomic
	First []string `json:"first,omitempty"`

	// paced says that the last step has begun, and moves further instances as others finish their restart.
	//
	// +optional
	Paced bool `json:"paced,omitempty"`

	// startTime is when the rollout began. A complete one has none.
	//
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`

	// minReadySeconds is how long changed instances must stay ready in the present step.
	//
	// +optional
	MinReadySeconds int32 `json:"minReadySeconds,omitempty"`

	// stepStartTime is when the present step began.
	//
	// +optional
	StepStartTime *metav1.Time `json:"stepStartTime,omitempty"`

	// message says what the rollout waits for, or why it has stopped.
	//
	// +optional
	Message string `json:"message,omitempty"`

	// failedConsumers have an instance that failed with the revision. The rollout goes on without them, as far as
	// spec.rollout.maxFailedConsumers allows it: their other instances keep their revision until there is a new one.
	//
	// +optional
	// +listType=map
	// +listMapKey=workspace
	FailedConsumers []FailedConsumer `json:"failedConsumers,omitempty"`

	// stages say how far each stage is. position and the other fields about steps are those of the stage that has begun last.
	//
	// +optional
	// +listType=atomic
	Stages []StageStatus `json:"stages,omitempty"`

	// soakStartTime is when the present stage has finished its steps, if it has a soak.
	//
	// +optional
	SoakStartTime *metav1.Time `json:"soakStartTime,omitempty"`

	// completedRevisions are the last revisions that all stages have completed.
	//
	// +optional
	// +listType=atomic
	CompletedRevisions []int64 `json:"completedRevisions,omitempty"`

	// proven says that the revision has the content of a completed one, and so needs no soak and no approval.
	//
	// +optional
	Proven bool `json:"proven,omitempty"`

	// instances counts the instances of each revision.
	//
	// +optional
	// +listType=map
	// +listMapKey=revision
	Instances []RevisionInstances `json:"instances,omitempty"`
}

// FailedConsumer is a consumer without whom a rollout goes on.
type FailedConsumer struct {
	// workspace is the id of the consumer's workspace.
	Workspace string `json:"workspace"`

	// message says which instance failed, and why.
	Message string `json:"message"`
}

// RevisionInstances counts the instances that have a revision. Each one counts once.
type RevisionInstances struct {
	// revision that the instances have.
	Revision int64 `json:"revision"`

	// ready is the number of instances that are ready.
	//
	// +optional
	Ready int32 `json:"ready,omitempty"`

	// notReady is the number of instances that wait for something.
	//
	// +optional
	NotReady int32 `json:"notReady,omitempty"`

	// failed is the number of instances that have failed.
	//
	// +optional
	Failed int32 `json:"failed,omitempty"`

	// waitingForClaim counts instances that keep the revision until their consumer accepts a permission claim.
	//
	// +optional
	WaitingForClaim int32 `json:"waitingForClaim,omitempty"`
}

// PreviousRevision says what an instance was before it got its revision.
type PreviousRevision struct {
	// revision that it had.
	Revision int64 `json:"revision" description:"The revision that it had."`

	// ready says that it was ready, so that it has to be ready with its present revision. If its spec is changed while it is, the
	// revision has passed, and this is false.
	Ready bool `json:"ready,omitempty" description:"Whether it was ready."`

	// refusals counts the children whose operators refused their spec already.
	//
	// +optional
	Refusals int32 `json:"refusals,omitempty" description:"How many children had a spec that their operator refused."`

	// until is when a rollout has moved it, if one has.
	//
	// +optional
	Until *metav1.Time `json:"until,omitempty" description:"When the rollout has moved it."`

	// stability is set if the present revision has changed a workload or a custom resource.
	//
	// +optional
	Stability *Stability `json:"stability,omitempty" description:"Whether it stays ready. Set if this revision has changed a workload or a custom resource."`
}

// Stability says whether an instance stays ready with its revision.
type Stability struct {
	// ready says that the instance is ready, and that its workloads have finished their own rollouts.
	Ready bool `json:"ready,omitempty" description:"Whether it is ready, and its workloads have finished their own rollouts."`

	// lastTransitionTime is when ready last changed.
	LastTransitionTime *metav1.Time `json:"lastTransitionTime,omitempty" description:"When ready last changed."`

	// readySeconds is how long the instance is confirmed to have stayed ready since then.
	ReadySeconds int32 `json:"readySeconds,omitempty" description:"How long it is confirmed to have stayed ready since then."`

	// relapses counts how often a child has stopped being ready, up to 2.
	Relapses int32 `json:"relapses,omitempty" description:"How often a child has stopped being ready, up to 2."`

	// rollingOut is the id of a resource whose workload has not finished its own rollout.
	RollingOut string `json:"rollingOut,omitempty" description:"The id of a resource whose workload has not finished its own rollout."`

	// refused is the id of a resource whose operator refuses the new spec. ready is false meanwhile.
	Refused string `json:"refused,omitempty" description:"The id of a resource whose operator refuses the new spec."`
}

// RejectedRevision is a revision that an instance could not get.
type RejectedRevision struct {
	// revision that was rejected.
	Revision int64 `json:"revision" description:"The revision that was rejected."`

	// message says why.
	Message string `json:"message" description:"Why it was rejected."`

	// local says that only something in the consumer's workspace is in the way, such as a quota or an existing object. The rollout
	// continues without the instance.
	//
	// +optional
	Local bool `json:"local,omitempty" description:"Whether only something in the instance's workspace is in the way, such as a quota or an existing object."`

	// temporary says that the reason may go away, such as a server that can't be reached. krop tries again.
	//
	// +optional
	Temporary bool `json:"temporary,omitempty" description:"Whether the reason may go away, so that krop tries again."`
}
