package v1alpha1

import (
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
)

// State is what is known of one child of an instance.
//
// +kubebuilder:validation:Enum=Pending;Applied;Ready;Unhealthy;Ignored;Unverified;Failed;Deleting;Orphaned
type State string

const (
	// StatePending children wait for something; waitingFor says what.
	StatePending State = "Pending"
	// StateApplied children exist as wanted, and are not ready yet.
	StateApplied State = "Applied"
	// StateReady children exist as wanted and satisfy every readyWhen. Without readyWhen, their own status says that they are ready.
	StateReady State = "Ready"
	// StateUnhealthy children exist as wanted, and their own status says that they have failed. krop has nothing to retry.
	StateUnhealthy State = "Unhealthy"
	// StateIgnored nodes are excluded by includeWhen, their own or that of a node they depend on, or lack an optional externalRef.
	StateIgnored State = "Ignored"
	// StateUnverified children could not be dry-run before the instance was stored.
	StateUnverified State = "Unverified"
	// StateFailed children could not be computed or written; message says why. krop retries.
	StateFailed State = "Failed"
	// StateDeleting children are being deleted.
	StateDeleting State = "Deleting"
	// StateOrphaned children are no longer part of the instance, and are kept since nobody has asked to delete their data.
	StateOrphaned State = "Orphaned"
)

// ReasonNameTaken is the reason of a row whose child can't be created, since another object has its name.
const ReasonNameTaken = "NameTaken"

// ReasonHostGivenUp is the reason of a row whose child is on a Host that the provider has deleted by force.
const ReasonHostGivenUp = "HostGivenUp"

// FieldBlockedBy is the field of an instance's status that says, in one short phrase, what keeps it from being ready,
// or from being gone.
const FieldBlockedBy = "blockedBy"

// Summary is kro's one-word summary of an instance, in status.state.
type Summary string

const (
	// SummaryInProgress instances wait for children.
	SummaryInProgress Summary = "IN_PROGRESS"
	// SummaryActive instances have all children ready.
	SummaryActive Summary = "ACTIVE"
	// SummaryDeleting instances are being torn down.
	SummaryDeleting Summary = "DELETING"
	// SummaryError instances have a child that failed or says so itself.
	SummaryError Summary = "ERROR"
)

// Composition is status.composition of every instance: what it is made of. Its resources are also
// the inventory: a child is listed here, by identity, before it is written anywhere, and stays
// listed until it is known to be gone.
//
// The schema in each published kind is made from this type and those in it, with the tags description and enum.
type Composition struct {
	// graphRevision is the revision of the blueprint that the children were last planned with: a GraphRevision's
	// spec.revision. Instances that were stored before there were revisions have none; they have the first.
	GraphRevision int64 `json:"graphRevision,omitempty" description:"The revision of the blueprint that the children were last planned with: a GraphRevision's spec.revision."`

	// previous says what the instance was before it got this revision; nil if it was created with it.
	Previous *PreviousRevision `json:"previous,omitempty" description:"What the instance was before it got this revision."`

	// pendingRevision is set from before children are written for another revision, until graphRevision records that.
	PendingRevision int64 `json:"pendingRevision,omitempty" description:"Set while krop writes the children for another revision."`
	// workloadChanged is set from before a new revision changes a workload or a custom resource, until previous records that.
	WorkloadChanged bool `json:"workloadChanged,omitempty" description:"Set while krop writes a workload or a custom resource for a new revision."`

	// rejected is a revision that the instance could not get.
	Rejected *RejectedRevision `json:"rejected,omitempty" description:"A revision that the instance could not get."`

	// observedGeneration is the instance's generation that the children were last planned for.
	ObservedGeneration int64 `json:"observedGeneration,omitempty" description:"The generation of the instance that the children were last planned for."`

	// host is the provider's Host that has the instance's children with target host. Empty means the administrator's host.
	Host string `json:"host,omitempty" description:"The provider's Host that has the children with target host; absent for the administrator's host."`
	// hostExemptions is absent without resources on a host, and until this release has composed the instance.
	HostExemptions *HostExemptions `json:"hostExemptions,omitempty" description:"What the instance keeps using on the shared host, although it is not open to the provider."`
	// move is set until the instance has left its previous host.
	Move *Move `json:"move,omitempty" description:"Set until the instance has left its previous host."`
	// counter grows with each change of spec, revision, pause, protection or data policy. A child with a higher one shows a restore.
	Counter int64 `json:"counter,omitempty" description:"Grows with each change of spec, revision, protection or data policy, and with each pause. A child with a higher one shows a restore."`
	// hold is set while krop changes no child, since some are newer than the instance. It is the value for the annotation confirm-restore.
	Hold string `json:"hold,omitempty" description:"Set while krop changes no child, since some are newer than the instance. The value for the annotation confirm-restore."`
	// beforeDeletion is set if the revision has resources with that field, and says how far they are.
	BeforeDeletion *BeforeDeletionStatus `json:"beforeDeletion,omitempty" description:"How far the resources with beforeDeletion are; absent if the revision has none."`
	// namespaceUID identifies the namespace that the instance belongs to.
	NamespaceUID types.UID `json:"namespaceUID,omitempty" description:"The uid of the namespace that the instance belongs to."`

	// composite is what the instance has taken over: a composite of Crossplane, or an object of api-syncagent. Functions and the
	// templates for the host go on seeing its names.
	//
	// +optional
	Composite *CompositeIdentity `json:"composite,omitempty" description:"What the instance has taken over: a composite of Crossplane, or an object of api-syncagent."`
	// statusWaitingFor names node and path of the first value that the status of a ready instance lacks.
	StatusWaitingFor string `json:"statusWaitingFor,omitempty" description:"The resource and field that the status of a ready instance waits for."`
	// state is krop's summary of the instance. It is only set if the blueprint declares status.state.
	State Summary `json:"state,omitempty" description:"IN_PROGRESS, ACTIVE, DELETING or ERROR. Only set if the blueprint declares status.state."`

	// resources has a row per child, and one for each node that has none yet.
	//
	// +listType=atomic
	Resources []ComposedResource `json:"resources,omitempty" description:"One row per child, and one for each resource of the blueprint that has none."`

	// references has a row for each node that is only read. It is the first to be left out of a status that is too large.
	//
	// +listType=atomic
	References []ComposedReference `json:"references,omitempty" description:"One row for each resource of the blueprint that is only read."`
}

// ComposedResource is one row of the inventory. Together with the target, its resource, namespace
// and name suffice to find and delete the child without the blueprint and without discovery.
type ComposedResource struct {
	// id of the node in the blueprint.
	ID string `json:"id" description:"The resource's id in the blueprint."`
	// target is the plane the child lives on.
	Target Target `json:"target" enum:"consumer,provider,host" description:"The plane that the child is on."`
	// apiVersion of the child.
	APIVersion string `json:"apiVersion" description:"The child's apiVersion."`
	// kind of the child.
	Kind string `json:"kind" description:"The child's kind."`
	// resource is the child's plural resource name.
	Resource string `json:"resource,omitempty" description:"The child's plural resource name."`
	// namespace of the child; empty for cluster-scoped ones, and while it isn't known.
	Namespace string `json:"namespace,omitempty" description:"The child's namespace."`
	// name of the child; empty while it isn't known.
	Name string `json:"name,omitempty" description:"The child's name; absent while it isn't known."`
	// key under which the pipeline has returned the child; empty for children of templates.
	ProducedKey string `json:"key,omitempty" description:"The key under which the pipeline has returned the child."`
	// uid of the child; empty until it has been written once.
	UID types.UID `json:"uid,omitempty" description:"The child's uid; absent until it has been written."`
	// creation is the annotation of that name of a child in the consumer's workspace.
	Creation string `json:"creation,omitempty" description:"Differs each time that krop creates a child in the consumer's workspace."`
	// state of the child.
	State State `json:"state" enum:"Pending,Applied,Ready,Unhealthy,Ignored,Unverified,Failed,Deleting,Orphaned" description:"How the child is."`
	// waitingFor names node and path that a pending child waits for.
	WaitingFor string `json:"waitingFor,omitempty" description:"The resource and field that a pending child waits for."`
	// reason says why the child is in this state, for programs. Ready, Ignored and Orphaned rows have none.
	Reason string `json:"reason,omitempty" description:"Why the child is in this state, for programs, such as NameTaken or QuotaExceeded."`
	// details has the values that the message names.
	Details *RowDetails `json:"details,omitempty" description:"The values that the message names, for programs."`
	// message explains state.
	Message string `json:"message,omitempty" description:"Why the child is in this state."`
	// deletionPolicy says what happens to the child when it is no longer wanted; empty means Delete.
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty" enum:"Delete,Orphan,Retain" description:"What happens to the child when it is no longer wanted."`
	// holdsData is true, false, or assumed for unknown custom resources and kinds from an APIExport. Empty counts as true.
	HoldsData DataMark `json:"holdsData,omitempty" description:"Whether the child holds data: true, false, or assumed for kinds from an APIExport."`
	// dataBasis says what holdsData rests on.
	DataBasis DataBasis `json:"dataBasis,omitempty" description:"What holdsData rests on: Declared, Detected or Presumed."`
	// lostUID is that of an earlier child with data that has gone without krop's doing, until a user acknowledges that. If the child has
	// only lost a generated key or a volume claim, a slash follows, and something that tells such losses apart.
	LostUID types.UID `json:"lostUID,omitempty" description:"The uid of an earlier child with data that was lost, until a user acknowledges that."`
	// occupied says that the child, a namespace or a Workspace in the consumer's workspace, contains something that another instance keeps.
	// Of a Secret, it says that data with a policy that keeps it reads the Secret.
	Occupied bool `json:"occupied,omitempty" description:"Whether the child contains something that another instance keeps."`
	// holdsReleased says that the child, a namespace or a Workspace, has an earlier child in it that a policy has kept. So it is kept too.
	// Of a Secret, it says that such a child reads it.
	HoldsReleased bool `json:"holdsReleased,omitempty" description:"Whether the child is kept for an earlier child in it."`
	// borrowed says that the child was adopted on the shared host without its consent. It is released instead of deleted.
	Borrowed bool `json:"borrowed,omitempty" description:"Whether the child was adopted on the shared host without its consent, so that it is released instead of deleted."`
	// nested says that the child is itself an instance that krop stores.
	Nested bool `json:"nested,omitempty" description:"Whether the child is itself an instance of a blueprint."`
	// cause says why the instance no longer wants the child; empty while it does.
	Cause Cause `json:"cause,omitempty" description:"Why the instance no longer wants the child."`
	// requestedHash is the desired hash of an update that is yet to be written, and that somebody has asked for. Only that update
	// may delete data, of a nested instance or by replacing the child.
	RequestedHash string `json:"requestedHash,omitempty" description:"The hash of an update that may delete data and that somebody has asked for, until it is written."`
	// requestedNames is a hash of the outside names that somebody has asked to give the child, until it is written. "*" allows any.
	RequestedNames string `json:"requestedNames,omitempty" description:"A hash of the outside names that somebody has asked to give the child, until it is written."`
	// runHash identifies the rendered template that a child with updatePolicy RunOnce was last created from.
	RunHash string `json:"runHash,omitempty" description:"The hash of the template that a child with updatePolicy RunOnce was last created from."`
	// runResult is what expressions can read of that child once it is cleaned up, as JSON; empty until it has finished.
	RunResult string `json:"runResult,omitempty" description:"How that child has ended, as JSON."`
	// repeatUID is the uid of a failed run that a consumer has asked to repeat, until the next run exists.
	RepeatUID types.UID `json:"repeatUID,omitempty" description:"The uid of a failed run that a consumer has asked to repeat, until the next run exists."`
	// workloads are those that the child has installed, if it is a release such as a HelmRelease. At most 16 are listed.
	//
	// +optional
	// +listType=atomic
	Workloads []InstalledWorkload `json:"workloads,omitempty" description:"What the child has installed, if it is a release such as a HelmRelease. At most 16 are listed."`
	// volumes are the claims of a StatefulSet, or of the StatefulSets of an operator's object or a release. At most 16 are listed.
	//
	// +optional
	// +listType=atomic
	Volumes []VolumeClaim `json:"volumes,omitempty" description:"The volume claims of the child's StatefulSets, to notice a lost one. At most 16 are listed."`

	// wave is the dependency level at which the child was written; teardown goes from the highest to 0.
	Wave int32 `json:"wave,omitempty" description:"The dependency level of the child; deletion goes from the highest to 0."`
	// dependsOn is what the node's expressions read of other nodes, sorted: db.status.endpoint, or only db if that isn't a
	// plain path. Long lists are cut off. Of several children of one node, only the first row has it.
	//
	// +listType=atomic
	DependsOn []string `json:"dependsOn,omitempty" description:"What the child reads of other resources of the blueprint, such as db.status.endpoint."`
}

// VolumeClaim is a claim that a StatefulSet has made. It is no child: krop only notices if another takes its place.
type VolumeClaim struct {
	// namespace of the claim.
	Namespace string `json:"namespace" description:"The claim's namespace."`

	// name of the claim.
	Name string `json:"name" description:"The claim's name."`

	// uid of the claim.
	UID types.UID `json:"uid" description:"The claim's uid."`
}

// InstalledWorkload is a Deployment, StatefulSet or DaemonSet of a release. It is no child: krop only reads it.
type InstalledWorkload struct {
	// kind of the workload.
	Kind string `json:"kind" description:"The workload's kind."`

	// name of the workload.
	Name string `json:"name" description:"The workload's name."`

	// state is Ready, Applied or Unhealthy, as it would be for a child.
	State State `json:"state" description:"Ready, Applied or Unhealthy."`
}

// GroupKind is that of the row's child.
func (r ComposedResource) GroupKind() schema.GroupKind {
	return schema.GroupKind{Group: r.Key().Group, Kind: r.Kind}
}
