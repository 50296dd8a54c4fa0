package v1alpha1

// Reasons of rows of status.composition. Rows also have ReasonNameTaken, ReasonHostGivenUp, ReasonClaimNotAccepted, ReasonPending,
// ReasonNotReady, ReasonFailed, ReasonDeleting and the reasons of a pipeline. A row with waitingFor has the reason of what it waits for.
const (
	// ReasonNotWritten says that krop is about to write the child.
	ReasonNotWritten = "NotWritten"
	// ReasonReadyWhenFalse says that a readyWhen does not hold.
	ReasonReadyWhenFalse = "ReadyWhenFalse"
	// ReasonNotSynced says that the child has the condition Synced=False. It may be ready all the same.
	ReasonNotSynced = "NotSynced"
	// ReasonRunFailed says that the last run of a CronJob has failed, or does not finish because of a Pod. The child is ready all the same.
	ReasonRunFailed = "RunFailed"
	// ReasonScaledToZero says that the child is a workload that is ready without any Pod.
	ReasonScaledToZero = "ScaledToZero"
	// ReasonReferenceMissing says that an object that is only read does not exist.
	ReasonReferenceMissing = "ReferenceMissing"
	// ReasonReadFailed says that such an object could not be read, and that no other reason fits.
	ReasonReadFailed = "ReadFailed"
	// ReasonKeptForPipeline says that the child is no longer wanted, and stays until the pipeline's answer is complete.
	ReasonKeptForPipeline = "KeptForPipeline"
	// ReasonKeptForWorkloads says that the child is switched off, removed or renamed, and that it stays for the Pods that still use it,
	// or until its successor has Pods.
	ReasonKeptForWorkloads = "KeptForWorkloads"
	// ReasonFieldConflict says that the child can't be updated, because of a field that another manager has written.
	ReasonFieldConflict = "FieldConflict"
	// ReasonWaitsForFinalizers says that the child is being deleted, and has finalizers.
	ReasonWaitsForFinalizers = "WaitsForFinalizers"
	// ReasonDataBeingDeleted says that the child holds data, and is being deleted although the instance needs it. A finalizer still keeps it.
	ReasonDataBeingDeleted = "DataBeingDeleted"
	// ReasonWaitsForContents says that the child is a Workspace or an instance that is being deleted, and that what it contains goes first.
	ReasonWaitsForContents = "WaitsForContents"
	// ReasonExpressionFailed says that the resource can't be rendered for this instance.
	ReasonExpressionFailed = "ExpressionFailed"
	// ReasonChildRejected says that the child's API server, or one of krop's limits, has rejected it.
	ReasonChildRejected = "ChildRejected"
	// ReasonNestedBlocked says that the child is an instance that was rejected only for the state of other objects.
	ReasonNestedBlocked = "NestedBlocked"
	// ReasonQuotaExceeded says that a quota has no room for the child.
	ReasonQuotaExceeded = "QuotaExceeded"
	// ReasonPermissionMissing says that krop's user lacks a right in the provider's workspace or on the host.
	ReasonPermissionMissing = "PermissionMissing"
	// ReasonNamespaceClosed says that the administrator has not opened a namespace of the shared host to the provider.
	ReasonNamespaceClosed = "NamespaceClosed"
	// ReasonClaimNotSynced says that kcp does not show all objects of the kind yet.
	ReasonClaimNotSynced = "ClaimNotSynced"
	// ReasonKindNotServed says that the plane lacks the kind.
	ReasonKindNotServed = "KindNotServed"
	// ReasonPlaneUnavailable says that the plane can't be reached, or is too busy.
	ReasonPlaneUnavailable = "PlaneUnavailable"
)

// Reasons of rows whose child is not ready because of a Pod: its own, or that of a nested instance. These rows have RowDetails.Cause.
const (
	// ReasonUnschedulable says that no node can take the Pod.
	ReasonUnschedulable = "Unschedulable"
	// ReasonImageNotPulled says that an image does not exist, or that the node can't get it.
	ReasonImageNotPulled = "ImageNotPulled"
	// ReasonCrashing says that a container ends although it should run, or ends with an error.
	ReasonCrashing = "Crashing"
	// ReasonOutOfMemory says that a container was killed for lack of memory.
	ReasonOutOfMemory = "OutOfMemory"
	// ReasonContainerNotCreated says that the node can't set a container up, for example because a Secret is missing.
	ReasonContainerNotCreated = "ContainerNotCreated"
	// ReasonPodsRejected says that the host does not admit the Pods of a Deployment or a ReplicaSet.
	ReasonPodsRejected = "PodsRejected"
	// ReasonPodWaiting says that a Pod reports no error, but stays at a stage before it is ready. It may only be slow.
	ReasonPodWaiting = "PodWaiting"
)

// NameConflict says what has taken a child's name.
type NameConflict string

const (
	// NameOfObject is the conflict with an object that the consumer may know of.
	NameOfObject NameConflict = "Exists"
	// NameOfHiddenObject is the conflict with an object outside of the selector of a permission claim.
	NameOfHiddenObject NameConflict = "Hidden"
	// NameOfReleasableObject is the conflict with an object that AnnotationReleasedBy can hand over.
	NameOfReleasableObject NameConflict = "Releasable"
	// NameReserved is the conflict with retained data, or with another instance on a shared plane.
	NameReserved NameConflict = "Reserved"
)

// RowDetails has the values that a row's message names, for programs.
type RowDetails struct {
	// expression is the one that has failed.
	Expression string `json:"expression,omitempty" description:"The expression that has failed."`
	// fields are those of the instance that it reads.
	//
	// +listType=atomic
	Fields []string `json:"fields,omitempty" description:"The fields of the instance that the expression reads."`
	// claim is the resource whose permission claim is not accepted.
	Claim string `json:"claim,omitempty" description:"The resource whose permission claim is not accepted."`
	// conflict says what has taken the name: Exists, Hidden, Releasable or Reserved.
	Conflict NameConflict `json:"conflict,omitempty" description:"What has taken the name: Exists, Hidden, Releasable or Reserved."`
	// logReference finds the server's answer in krop's log, if the message leaves that out.
	LogReference string `json:"logReference,omitempty" description:"Finds the server's answer in krop's log."`
	// cause says what is wrong with a Pod of the child, in words from a fixed list.
	Cause string `json:"cause,omitempty" description:"What is wrong with a Pod of the child, in words from a fixed list."`
	// hasLogs says that the resource exposes logs, and that they may say more about the cause.
	HasLogs bool `json:"hasLogs,omitempty" description:"The resource exposes logs, and they may say more about the cause."`
}

// ConditionRunsFailing is true while a row has ReasonRunFailed, which is also its reason. Otherwise there is no such condition.
const ConditionRunsFailing = "RunsFailing"

// BlamesPod says whether the row's child is not ready because of a Pod. The details may be nil.
func (d *RowDetails) BlamesPod() bool { return d != nil && d.Cause != "" }
