package v1alpha1

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
)

// Marks of runs, and of the objects that they create.
const (
	// AnnotationRun, on an Operation, starts a run in the request that changes its value. That is any text, or a RunRequest.
	AnnotationRun = Prefix + "run"
	// LabelOperation has Operation.Label.
	LabelOperation = Prefix + "operation"
	// LabelParentRun, on the run for one instance, has the name of the run over all instances that it is part of.
	LabelParentRun = Prefix + "parent-run"
	// LabelRun, on an object that a run has created, has the name of the last run that has written it.
	LabelRun = Prefix + "run"
	// AnnotationRunOwner, on such an object, is a hash of the workspaces and names of the Operation and of the run's instance.
	AnnotationRunOwner = Prefix + "run-owner"
	// AnnotationRunWrite, on such an object, identifies the last write. A run's name does not: it can come again after a restore.
	AnnotationRunWrite = Prefix + "run-write"
)

// OperationRun is one run of an Operation. Only krop writes it, and deleting it cancels it. A run over all instances has one more run for
// each of them.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=operationruns,singular=operationrun
// +kubebuilder:printcolumn:name="Operation",type=string,JSONPath=`.spec.operation`
// +kubebuilder:printcolumn:name="Trigger",type=string,JSONPath=`.spec.trigger`
// +kubebuilder:printcolumn:name="Consumer",type=string,JSONPath=`.spec.instance.cluster`
// +kubebuilder:printcolumn:name="Instance",type=string,JSONPath=`.spec.instance.name`
// +kubebuilder:printcolumn:name="State",type=string,JSONPath=`.status.state`
// +kubebuilder:printcolumn:name="Attempts",type=integer,JSONPath=`.status.attempts`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Dry Run",type=boolean,priority=1,JSONPath=`.spec.dryRun`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.message`
// +kubebuilder:printcolumn:name="Workspace",type=string,priority=1,JSONPath=`.spec.instance.workspace`
type OperationRun struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what started the run, and which object it is for.
	//
	// +kubebuilder:validation:Required
	Spec OperationRunSpec `json:"spec"`

	// status has the progress and the results of the run.
	//
	// +optional
	Status OperationRunStatus `json:"status,omitempty"`
}

// OperationRunList is a list of OperationRuns.
//
// +kubebuilder:object:root=true
type OperationRunList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []OperationRun `json:"items"`
}

// OperationRunSpec never changes.
type OperationRunSpec struct {
	// operation is the name of the Operation.
	Operation string `json:"operation"`

	// operationUID is the UID of the Operation.
	OperationUID types.UID `json:"operationUID"`

	// trigger says what has started the run: Once, Schedule, Change or Request.
	Trigger RunTrigger `json:"trigger"`

	// time is the scheduled time, or else when krop has seen the trigger.
	Time metav1.MicroTime `json:"time"`

	// change counts the changes of the instance or the watched object that have started a run.
	//
	// +optional
	Change int64 `json:"change,omitempty"`

	// valueHash is a keyed hash of the changed value.
	//
	// +optional
	ValueHash string `json:"valueHash,omitempty"`

	// parent is the run over all instances that this one is part of.
	//
	// +optional
	Parent string `json:"parent,omitempty"`

	// instance identifies the instance that the run is for.
	//
	// +optional
	Instance *RunObject `json:"instance,omitempty"`

	// watched is the object that has changed.
	//
	// +optional
	Watched *RunObject `json:"watched,omitempty"`

	// watchedDeleted says that the change is the deletion of that object.
	//
	// +optional
	WatchedDeleted bool `json:"watchedDeleted,omitempty"`

	// dryRun calls the functions and dry-runs the writes, but makes none.
	//
	// +optional
	DryRun bool `json:"dryRun,omitempty"`
}

// RunTrigger says what has started a run.
type RunTrigger string

// The values of RunTrigger.
const (
	TriggerOnce     RunTrigger = "Once"
	TriggerSchedule RunTrigger = "Schedule"
	TriggerChange   RunTrigger = "Change"
	TriggerRequest  RunTrigger = "Request"
)

// RunObject names an instance or a watched object.
type RunObject struct {
	// cluster is the logical cluster of an instance.
	//
	// +optional
	Cluster string `json:"cluster,omitempty"`

	// workspace is the path of that cluster, if krop has seen a binding there.
	//
	// +optional
	Workspace string `json:"workspace,omitempty"`

	// namespace of the object, if it has one.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// name of the object.
	Name string `json:"name"`

	// uid of the object.
	//
	// +optional
	UID types.UID `json:"uid,omitempty"`
}

// RunState says how far a run is.
type RunState string

const (
	// RunPending runs wait for other runs, or for their blueprint.
	RunPending RunState = "Pending"
	// RunRunning runs have begun. They may be waiting for their next attempt.
	RunRunning RunState = "Running"
	// RunSucceeded runs have made all their writes.
	RunSucceeded RunState = "Succeeded"
	// RunFailed runs have used up their attempts or their time, or have failed for an instance.
	RunFailed RunState = "Failed"
	// RunSkipped runs don't apply to their instance.
	RunSkipped RunState = "Skipped"
	// RunCancelled runs were replaced by a newer one, or deleted.
	RunCancelled RunState = "Cancelled"
)

// IsFinished says whether a run stays in this state.
func (s RunState) IsFinished() bool { return s != "" && s != RunPending && s != RunRunning }

// OperationRunStatus says how far a run is.
type OperationRunStatus struct {
	// state is Pending, Running, Succeeded, Failed, Skipped or Cancelled.
	//
	// +optional
	State RunState `json:"state,omitempty"`

	// reason is RunWaiting while the message says what the run waits for, and RunDeadlineExceeded if it has run out of time.
	//
	// +optional
	Reason string `json:"reason,omitempty"`

	// message explains the state, or why the last attempt has failed.
	//
	// +optional
	Message string `json:"message,omitempty"`

	// attempts is the number of attempts so far.
	//
	// +optional
	Attempts int32 `json:"attempts,omitempty"`

	// startTime is when the first attempt has begun.
	//
	// +optional
	StartTime *metav1.Time `json:"startTime,omitempty"`

	// deadline is when the run fails unless it has finished. A run over all instances has no deadline, but each of its parts has one.
	//
	// +optional
	Deadline *metav1.Time `json:"deadline,omitempty"`

	// nextAttemptTime is set while the run waits after a failed attempt.
	//
	// +optional
	NextAttemptTime *metav1.Time `json:"nextAttemptTime,omitempty"`

	// completionTime is when the run has finished.
	//
	// +optional
	CompletionTime *metav1.Time `json:"completionTime,omitempty"`

	// instances counts the runs that are part of this one.
	//
	// +optional
	Instances *RunProgress `json:"instances,omitempty"`

	// outputs has an entry for each step that has returned an output.
	//
	// +optional
	// +listType=atomic
	Outputs []RunOutput `json:"outputs,omitempty"`

	// results are the functions' messages.
	//
	// +optional
	// +listType=atomic
	Results []RunResult `json:"results,omitempty"`

	// writes are the objects that the functions have returned. They are listed before the first one is written.
	//
	// +optional
	// +listType=atomic
	Writes []RunWrite `json:"writes,omitempty"`

	// answer has the content of the objects in writes until the run has finished, encrypted with a key that no API serves.
	//
	// +optional
	Answer []byte `json:"answer,omitempty"`

	// conditions include Succeeded once the run has finished.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// RunProgress counts instances. Those that are in no other count are running or still to come.
type RunProgress struct {
	// total is the number of selected instances.
	Total int32 `json:"total"`
	// succeeded is the number of instances for which the run has succeeded.
	Succeeded int32 `json:"succeeded"`
	// failed is the number of instances for which the run has failed.
	Failed int32 `json:"failed"`
	// skipped is the number of instances that the run has left out. They may have no run of their own.
	Skipped int32 `json:"skipped"`
}

// RunOutput is the output of a step.
type RunOutput struct {
	// step is the name of the step.
	Step string `json:"step"`

	// output is what the function has returned.
	//
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Output runtime.RawExtension `json:"output"`
}

// RunResult is a message of a function.
type RunResult struct {
	// step is the name of the step.
	Step string `json:"step"`
	// message is the text that the function has returned.
	Message string `json:"message"`
	// warning is set for all severities but normal.
	//
	// +optional
	Warning bool `json:"warning,omitempty"`
	// forConsumer says that the instance's event has the message too.
	//
	// +optional
	ForConsumer bool `json:"forConsumer,omitempty"`
}

// RunAction says what a run does to an object.
type RunAction string

const (
	// WriteCreate creates the object.
	WriteCreate RunAction = "Create"
	// WriteUpdate changes an object that an earlier run has created. It belongs to this run then.
	WriteUpdate RunAction = "Update"
	// WritePatch changes the instance, a child, or an object that is watched or read.
	WritePatch RunAction = "Patch"
)

// RunWrite is an object that a run writes.
type RunWrite struct {
	// action is Create, Update of what an earlier run has created, or Patch of the instance, a child, or what is watched or read.
	Action RunAction `json:"action"`
	// target is the plane of the object.
	Target Target `json:"target"`
	// host is the provider's Host that has the object, if it is on one.
	//
	// +optional
	Host string `json:"host,omitempty"`
	// export is the APIExport through which krop reaches an object in a consumer's workspace.
	//
	// +optional
	Export string `json:"export,omitempty"`
	// apiVersion of the object.
	APIVersion string `json:"apiVersion"`
	// kind of the object.
	Kind string `json:"kind"`
	// resource is the plural resource name of the kind.
	Resource string `json:"resource"`
	// namespace of the object, if it has one.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`
	// name of the object.
	Name string `json:"name"`
	// uid of the object, once it is known.
	//
	// +optional
	UID types.UID `json:"uid,omitempty"`
	// written says that the write was made.
	//
	// +optional
	Written bool `json:"written,omitempty"`
	// wait says that the run waits until the Job has finished.
	//
	// +optional
	Wait bool `json:"wait,omitempty"`
	// deletedWithRun says that the object belongs to the run, and holds no data.
	//
	// +optional
	DeletedWithRun bool `json:"deletedWithRun,omitempty"`
}

// Reasons of the events about finished runs, on instances and on Operations.
const (
	ReasonOperationSucceeded = "OperationSucceeded"
	ReasonOperationFailed    = "OperationFailed"
)

// Reasons in the status of a run.
const (
	// ReasonRunWaiting says that the message names what the run waits for.
	ReasonRunWaiting = "RunWaiting"
	// ReasonRunDeadlineExceeded says that the run has not finished within spec.activeDeadlineSeconds.
	ReasonRunDeadlineExceeded = "RunDeadlineExceeded"
)

// RunRequest asks for a run, as the value of AnnotationRun.
//
// +kubebuilder:object:generate=false
type RunRequest struct {
	// ID tells requests apart. Sending the same request again starts no second run.
	ID     string `json:"id"`
	DryRun bool   `json:"dryRun,omitempty"`
	// Instance limits the run to one instance, whatever the selector and when say. Cluster and namespace may be left out if only one
	// instance has the name. The cluster may also be given as the path of its workspace.
	Instance *RunObject `json:"instance,omitempty"`
}

// String is the value of the annotation.
func (r RunRequest) String() string {
	data, _ := json.Marshal(r) // it has only strings and booleans
	return string(data)
}

// RequestedRun is the name of the run that a value of AnnotationRun starts.
func (o *Operation) RequestedRun(value string) string { return o.RunName(TriggerRequest, value) }

// RunName is the same for the same trigger, so that only one run can be created for it.
func (o *Operation) RunName(trigger RunTrigger, identity ...string) string {
	return hashedName(o.Name, append([]string{string(o.UID), string(trigger)}, identity...))
}

// Label is the value of LabelOperation: the name, or its beginning and a hash if it is too long for a label.
func (o *Operation) Label() string {
	if len(o.Name) <= maxLabelValue {
		return o.Name
	}
	return hashedName(o.Name, []string{o.Name})
}

const (
	maxLabelValue = 63
	// runHashBytes is 64 bits, which keeps millions of runs apart.
	runHashBytes = 8
)

func hashedName(prefix string, parts []string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	suffix := "-" + hex.EncodeToString(sum[:runHashBytes])
	return strings.TrimRight(prefix[:min(len(prefix), maxLabelValue-len(suffix))], "-.") + suffix
}
