package v1alpha1

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/util/intstr"
)

// Operation runs a pipeline of functions to completion: on a schedule, when a value changes, or else once. Each run is an OperationRun.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=operations,singular=operation,categories=krop
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="For",type=string,JSONPath=`.spec.for.blueprint`
// +kubebuilder:printcolumn:name="Schedule",type=string,JSONPath=`.spec.schedule`
// +kubebuilder:printcolumn:name="Active",type=integer,JSONPath=`.status.active`
// +kubebuilder:printcolumn:name="Last Run",type=string,JSONPath=`.status.lastRun.state`
// +kubebuilder:printcolumn:name="Failing",type=string,JSONPath=`.status.conditions[?(@.type=="Failing")].status`
// +kubebuilder:printcolumn:name="Overdue",type=string,JSONPath=`.status.conditions[?(@.type=="Overdue")].status`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
// +kubebuilder:printcolumn:name="Next",type=string,priority=1,JSONPath=`.status.nextScheduleTime`
// +kubebuilder:printcolumn:name="Message",type=string,priority=1,JSONPath=`.status.conditions[?(@.type=="Ready")].message`
type Operation struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec says what runs, when, and what it may read and write.
	//
	// +kubebuilder:validation:Required
	Spec OperationSpec `json:"spec"`

	// status says what has run.
	//
	// +optional
	Status OperationStatus `json:"status,omitempty"`
}

// OperationList is a list of Operations.
//
// +kubebuilder:object:root=true
type OperationList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []Operation `json:"items"`
}

// OperationSpec has a schedule, or onChange or watch, or none of them.
type OperationSpec struct {
	// for runs the steps for each selected instance, in all consumers' workspaces. Functions get the instance as the required resource
	// ops.crossplane.io/watched-resource. Instances that are paused, orphaned or being deleted are skipped.
	//
	// +optional
	For *OperationInstances `json:"for,omitempty"`

	// schedule has the five fields of cron, or is @hourly, @daily, @weekly, @monthly, @yearly or "@every 90m".
	//
	// +optional
	// +kubebuilder:validation:MaxLength=256
	Schedule string `json:"schedule,omitempty"`

	// timeZone of the schedule, such as Europe/Berlin. The default is UTC. If the schedule names hours, a time that a change of the clocks
	// skips runs at the change, and a time that it repeats runs once.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=64
	TimeZone string `json:"timeZone,omitempty"`

	// startingDeadlineSeconds is how late a scheduled run may start. Of several missed times, only the last one runs.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	StartingDeadlineSeconds *int32 `json:"startingDeadlineSeconds,omitempty"`

	// activeDeadlineSeconds is how long a run may retry and wait for Jobs, from its first attempt. Then it fails, and its unfinished Jobs
	// are deleted unless they hold data. With for, it counts for each instance. The default is 43200, which is 12 hours.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=31536000
	ActiveDeadlineSeconds int32 `json:"activeDeadlineSeconds,omitempty"`

	// onChange is a ${} expression of the variable object: the watched object, or else the instance. A run starts when its value changes.
	// A missing field has the value null. The value that an instance has at first starts no run.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	OnChange string `json:"onChange,omitempty"`

	// when is a ${} condition of the variable object. While it is false or reads a missing field, a change waits, and other runs skip
	// the instance.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=4096
	When string `json:"when,omitempty"`

	// watch starts a run when one of these objects is created or changed. Functions get it as ops.crossplane.io/watched-resource or,
	// if for is set, as krop.opendefense.cloud/changed-resource.
	//
	// +optional
	Watch *OperationObjects `json:"watch,omitempty"`

	// watchAlso starts more runs: one for each watched object that has had none yet (Existing), and one for each that is gone (Deleted).
	// Of a deleted object, functions get apiVersion, kind, namespace, name, uid and a deletionTimestamp.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=2
	// +listType=set
	WatchAlso []WatchedState `json:"watchAlso,omitempty"`

	// suspend keeps schedules and changes from starting runs. Runs that have begun go on, and krop run still starts one.
	//
	// +optional
	Suspend bool `json:"suspend,omitempty"`

	// concurrencyPolicy says what happens if a run is due while another one for the same object is active: both run (Allow), the new one
	// waits (Forbid), or the active one is cancelled (Replace). The default is Allow with a schedule, and Forbid without. With for,
	// it counts for each instance.
	//
	// +optional
	ConcurrencyPolicy ConcurrencyPolicy `json:"concurrencyPolicy,omitempty"`

	// parallelism is how many instances or watched objects are worked on at one time. A run that waits for a Job or for its next attempt
	// does not count. The default is 4.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=32
	Parallelism int32 `json:"parallelism,omitempty"`

	// backoffLimit is how often a run is retried, after 2, 4, 8... seconds. The default is 5.
	//
	// +optional
	// +kubebuilder:validation:Minimum=0
	// +kubebuilder:validation:Maximum=100
	BackoffLimit *int32 `json:"backoffLimit,omitempty"`

	// successfulRunsHistoryLimit is how many successful or skipped runs are kept for each object. The runs for single instances go with the
	// run over all of them. The default is 3.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=30
	SuccessfulRunsHistoryLimit int32 `json:"successfulRunsHistoryLimit,omitempty"`

	// failedRunsHistoryLimit is how many failed or cancelled runs are kept for each object. The default is 1.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	// +kubebuilder:validation:Maximum=30
	FailedRunsHistoryLimit int32 `json:"failedRunsHistoryLimit,omitempty"`

	// steps run in this order. Each one gets what the one before has returned. The first one gets the context
	// krop.opendefense.cloud/run, with the run's name, operation, time, suffix and dryRun.
	//
	// +kubebuilder:validation:Required
	// +kubebuilder:validation:MinItems=1
	// +listType=map
	// +listMapKey=name
	Steps []OperationStep `json:"steps"`

	// reads are all objects that functions may ask for.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=20
	// +listType=map
	// +listMapKey=id
	Reads []OperationRead `json:"reads,omitempty"`

	// writes are all kinds that functions may return. An object goes to the entry with its kind and namespace, or else to the first one
	// with its kind.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=20
	// +listType=atomic
	Writes []OperationWrite `json:"writes,omitempty"`
}

// ConcurrencyPolicy is that of a CronJob.
//
// +kubebuilder:validation:Enum=Allow;Forbid;Replace
type ConcurrencyPolicy string

// The values of ConcurrencyPolicy.
const (
	ConcurrencyAllow   ConcurrencyPolicy = "Allow"
	ConcurrencyForbid  ConcurrencyPolicy = "Forbid"
	ConcurrencyReplace ConcurrencyPolicy = "Replace"
)

// WatchedState is a state of a watched object that starts a run only if the Operation asks for it.
//
// +kubebuilder:validation:Enum=Existing;Deleted
type WatchedState string

// The values of WatchedState.
const (
	WatchedExisting WatchedState = "Existing"
	WatchedDeleted  WatchedState = "Deleted"
)

// OperationInstances selects instances.
type OperationInstances struct {
	// blueprint is the name of a ResourceGraphDefinition in this workspace.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=253
	Blueprint string `json:"blueprint"`

	// selector selects instances by their labels. The default is all.
	//
	// +optional
	Selector *metav1.LabelSelector `json:"selector,omitempty"`

	// maxFailures is for how many instances a run may fail, as a number or a percentage that is rounded up. After more, it starts no
	// further ones. The default is no limit with a schedule, and 10% without.
	//
	// +optional
	MaxFailures *intstr.IntOrString `json:"maxFailures,omitempty"`

	// maxActive is for how many instances a run may be active at one time, including those that wait for Jobs. As many stuck Jobs delay
	// all other instances until activeDeadlineSeconds. The default is no limit.
	//
	// +optional
	// +kubebuilder:validation:Minimum=1
	MaxActive int32 `json:"maxActive,omitempty"`
}

// OperationKind is a kind on a plane.
type OperationKind struct {
	// target is provider (the default), host or consumer. With for, host is the instance's host, and consumer its workspace.
	//
	// +optional
	Target Target `json:"target,omitempty"`

	// host is the name of a Host in this workspace, for the target host. The default is the instance's host or, for watch and without
	// for, the administrator's.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Host string `json:"host,omitempty"`

	// apiVersion of the objects, such as v1 or batch/v1.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=317
	APIVersion string `json:"apiVersion"`

	// kind of the objects.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Kind string `json:"kind"`

	// namespace of the objects. For reads and writes, the default is the instance's, or its isolated one on a host. Otherwise it is any.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`
	Namespace string `json:"namespace,omitempty"`
}

// OperationObjects selects objects by name or by labels. Without either, it selects all of the kind.
type OperationObjects struct {
	OperationKind `json:",inline"`

	// name of one object.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Name string `json:"name,omitempty"`

	// selector selects objects by their labels.
	//
	// +optional
	Selector *metav1.LabelSelector `json:"selector,omitempty"`
}

// OperationRead names objects that functions may see.
type OperationRead struct {
	// id is how steps refer to these objects.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	ID string `json:"id"`

	OperationObjects `json:",inline"`

	// child is the id of a resource of the blueprint. It selects the instance's children of that resource, instead of name and selector.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=253
	Child string `json:"child,omitempty"`
}

// OperationWrite lets functions create objects of a kind. They may also change the instance, its children, what earlier runs have
// created, and objects that are watched or read, unless other tenants may share them. Such a change removes no field.
type OperationWrite struct {
	OperationKind `json:",inline"`

	// holdsData keeps the objects that a run has created when the run is deleted. The default is true, except for Jobs and Pods.
	//
	// +optional
	HoldsData *bool `json:"holdsData,omitempty"`

	// exactNames keeps the names that functions return. Otherwise, new objects get a hash of the run appended on a host and, with for, in
	// this workspace. Objects without a name always get one. A name that ends with the suffix in the run's context is always kept.
	//
	// +optional
	ExactNames bool `json:"exactNames,omitempty"`

	// wait keeps the run active until these objects, which must be Jobs, have finished. The run fails if one fails.
	//
	// +optional
	Wait bool `json:"wait,omitempty"`
}

// OperationStep is one call of a function.
type OperationStep struct {
	// name identifies the step in messages and outputs.
	//
	// +kubebuilder:validation:MinLength=1
	// +kubebuilder:validation:MaxLength=63
	Name string `json:"name"`

	// function is the name of a Function in this workspace.
	//
	// +kubebuilder:validation:MaxLength=253
	Function string `json:"function"`

	// input is passed to the function as it is.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Input *runtime.RawExtension `json:"input,omitempty"`

	// credentials maps the name of a credential to the id of a read that is one Secret. The function gets its data.
	//
	// +optional
	Credentials map[string]string `json:"credentials,omitempty"`

	// requiredResources maps the name of a requirement to the id of a read. The function gets its objects without asking.
	//
	// +optional
	RequiredResources map[string]string `json:"requiredResources,omitempty"`
}

// OperationStatus says what has run. Its size doesn't depend on the number of instances.
type OperationStatus struct {
	// observedGeneration is the generation that the conditions describe.
	//
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// active is how many runs are pending or running, without those that are part of another.
	//
	// +optional
	Active int32 `json:"active"`

	// lastRun is the newest run that is neither a dry run nor part of another.
	//
	// +optional
	LastRun *LastRun `json:"lastRun,omitempty"`

	// lastScheduleTime is the scheduled time of the last run that the schedule has started or, without a trigger, when the one run began.
	//
	// +optional
	LastScheduleTime *metav1.Time `json:"lastScheduleTime,omitempty"`

	// nextScheduleTime is when the schedule is due next.
	//
	// +optional
	NextScheduleTime *metav1.Time `json:"nextScheduleTime,omitempty"`

	// lastSuccessfulTime is when a run has last succeeded.
	//
	// +optional
	LastSuccessfulTime *metav1.Time `json:"lastSuccessfulTime,omitempty"`

	// trigger is a hash of the schedule, or of what is watched, for which krop has recorded the starting point.
	//
	// +optional
	Trigger string `json:"trigger,omitempty"`

	// triggerRemoved says that the Operation has had a trigger. Without one, it runs only on request.
	//
	// +optional
	TriggerRemoved bool `json:"triggerRemoved,omitempty"`

	// hostExemptions is what the Operation keeps using on the shared host, although it is not open to the provider. It is absent if an
	// earlier release has stored the spec, whose namespaces then count.
	//
	// +optional
	HostExemptions *HostExemptions `json:"hostExemptions,omitempty"`

	// handled are the periods whose scheduled times start no run any more, even if the clock is set back.
	//
	// +optional
	// +listType=atomic
	Handled []Period `json:"handled,omitempty"`

	// providerLostAt is when krop has first seen that this workspace is being deleted, or no longer uses krop.
	//
	// +optional
	ProviderLostAt *metav1.Time `json:"providerLostAt,omitempty"`

	// conditions describe the Operation. Ready says whether runs can start and work. Succeeded is about the last finished run. Throttled
	// is true while changes
	// wait because the operation keeps triggering itself. Failing is true from a failed run for an object until a successful one. Overdue
	// is true while a run has not started or finished in time, or has skipped an instance that still needs one.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}

// LastRun names a run.
type LastRun struct {
	// name of the OperationRun.
	Name string `json:"name"`
	// state of the OperationRun.
	State RunState `json:"state"`
}

// Period includes both of its ends.
type Period struct {
	// from is the first second of the period.
	From metav1.Time `json:"from"`
	// to is the last second of the period.
	To metav1.Time `json:"to"`
}

// Condition types of an Operation, beside ConditionReady. A finished OperationRun has ConditionSucceeded too.
const (
	ConditionSucceeded = "Succeeded"
	ConditionThrottled = "Throttled"
	ConditionFailing   = "Failing"
	ConditionOverdue   = "Overdue"
)

// Reasons of an Operation's conditions and events.
const (
	// ReasonActive says that triggers start runs.
	ReasonActive = "Active"
	// ReasonSuspended says that spec.suspend is set. Ready stays true.
	ReasonSuspended = "Suspended"
	// ReasonCannotRun says that the blueprint is missing or paused, or that a trigger can't be read. Triggers wait.
	ReasonCannotRun = "CannotRun"
	// ReasonNoAccess says that krop has lost a right, a claim or a kind that runs need. Triggers still start runs.
	ReasonNoAccess = "NoAccess"
	// ReasonTriggersItself says that runs keep changing the value that starts them.
	ReasonTriggersItself = "TriggersItself"
	// ReasonMissedSchedule says that a scheduled time has passed its starting deadline.
	ReasonMissedSchedule = "MissedSchedule"
	// ReasonRunOverdue says that a run is due and can't start, or is still active at the next scheduled time or after its deadline.
	ReasonRunOverdue = "RunOverdue"
	// ReasonInstanceSkipped says that a run has skipped a selected instance, and that none has succeeded for it since.
	ReasonInstanceSkipped = "InstanceSkipped"
)
