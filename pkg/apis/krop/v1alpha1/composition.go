package v1alpha1

import "k8s.io/apimachinery/pkg/types"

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
type Composition struct {
	// graphRevision is the revision of the blueprint that the children were last planned with: a GraphRevision's
	// spec.revision. Instances that were stored before there were revisions have none; they have the first.
	GraphRevision int64 `json:"graphRevision,omitempty"`

	// previous says what the instance was before it got this revision; nil if it was created with it.
	Previous *PreviousRevision `json:"previous,omitempty"`

	// pendingRevision is set from before children are written for another revision, until graphRevision records that.
	PendingRevision int64 `json:"pendingRevision,omitempty"`
	// workloadChanged is set from before a new revision changes a workload or a custom resource, until previous records that.
	WorkloadChanged bool `json:"workloadChanged,omitempty"`

	// rejected is a revision that the instance could not get.
	Rejected *RejectedRevision `json:"rejected,omitempty"`

	// observedGeneration is the instance's generation that the children were last planned for.
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// host is the provider's Host that has the instance's children with target host. Empty means the administrator's host.
	Host string `json:"host,omitempty"`
	// move is set until the instance has left its previous host.
	Move *Move `json:"move,omitempty"`
	// counter grows with each change of spec, revision, pause, protection or data policy. A child with a higher one shows a restore.
	Counter int64 `json:"counter,omitempty"`
	// hold is set while krop changes no child, since some are newer than the instance. It is the value for the annotation confirm-restore.
	Hold string `json:"hold,omitempty"`
	// beforeDeletion is set if the revision has resources with that field, and says how far they are.
	BeforeDeletion *BeforeDeletionStatus `json:"beforeDeletion,omitempty"`
	// namespaceUID identifies the namespace that the instance belongs to.
	NamespaceUID types.UID `json:"namespaceUID,omitempty"`

	// composite is what the instance has taken over: a composite of Crossplane, or an object of api-syncagent. Functions and the
	// templates for the host go on seeing its names.
	//
	// +optional
	Composite *CompositeIdentity `json:"composite,omitempty"`
	// statusWaitingFor names node and path of the first value that the status of a ready instance lacks.
	StatusWaitingFor string `json:"statusWaitingFor,omitempty"`
	// state is krop's summary of the instance. It is only set if the blueprint declares status.state.
	State Summary `json:"state,omitempty"`

	// resources has a row per child, and one for each node that has none yet.
	//
	// +listType=atomic
	Resources []ComposedResource `json:"resources,omitempty"`

	// references has a row for each node that is only read. It is the first to be left out of a status that is too large.
	//
	// +listType=atomic
	References []ComposedReference `json:"references,omitempty"`
}

// ComposedResource is one row of the inventory. Together with the target, its resource, namespace
// and name suffice to find and delete the child without the blueprint and without discovery.
type ComposedResource struct {
	// id of the node in the blueprint.
	ID string `json:"id"`
	// target is the plane the child lives on.
	Target Target `json:"target"`
	// apiVersion of the child.
	APIVersion string `json:"apiVersion"`
	// kind of the child.
	Kind string `json:"kind"`
	// resource is the child's plural resource name.
	Resource string `json:"resource,omitempty"`
	// namespace of the child; empty for cluster-scoped ones, and while it isn't known.
	Namespace string `json:"namespace,omitempty"`
	// name of the child; empty while it isn't known.
	Name string `json:"name,omitempty"`
	// key under which the pipeline has returned the child; empty for children of templates.
	ProducedKey string `json:"key,omitempty"`
	// uid of the child; empty until it has been written once.
	UID types.UID `json:"uid,omitempty"`
	// creation is the annotation of that name of a child in the consumer's workspace.
	Creation string `json:"creation,omitempty"`
	// state of the child.
	State State `json:"state"`
	// waitingFor names node and path that a pending child waits for.
	WaitingFor string `json:"waitingFor,omitempty"`
	// reason says why the child is in this state, for programs. Ready, Ignored and Orphaned rows have none.
	Reason string `json:"reason,omitempty"`
	// details has the values that the message names.
	Details *RowDetails `json:"details,omitempty"`
	// message explains state.
	Message string `json:"message,omitempty"`
	// deletionPolicy says what happens to the child when it is no longer wanted; empty means Delete.
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty"`
	// holdsData is true, false, or assumed for kinds from an APIExport. Empty counts as true.
	HoldsData DataMark `json:"holdsData,omitempty"`
	// dataBasis says what holdsData rests on.
	DataBasis DataBasis `json:"dataBasis,omitempty"`
	// lostUID is that of an earlier child with data that has gone without krop's doing, until a user acknowledges that. If the child has
	// only lost a generated key or a volume claim, a slash follows, and something that tells such losses apart.
	LostUID types.UID `json:"lostUID,omitempty"`
	// occupied says that the child, a namespace or a Workspace in the consumer's workspace, contains something that another instance keeps.
	// Of a Secret, it says that data with a policy that keeps it reads the Secret.
	Occupied bool `json:"occupied,omitempty"`
	// holdsReleased says that the child, a namespace or a Workspace, has an earlier child in it that a policy has kept. So it is kept too.
	// Of a Secret, it says that such a child reads it.
	HoldsReleased bool `json:"holdsReleased,omitempty"`
	// borrowed says that the child was adopted on the shared host without its consent. It is released instead of deleted.
	Borrowed bool `json:"borrowed,omitempty"`
	// nested says that the child is itself an instance that krop stores.
	Nested bool `json:"nested,omitempty"`
	// cause says why the instance no longer wants the child; empty while it does.
	Cause Cause `json:"cause,omitempty"`
	// requestedHash is the desired hash of an update that is yet to be written, and that somebody has asked for. Only that update
	// may delete data, of a nested instance or by replacing the child.
	RequestedHash string `json:"requestedHash,omitempty"`
	// requestedNames is a hash of the outside names that somebody has asked to give the child, until it is written. "*" allows any.
	RequestedNames string `json:"requestedNames,omitempty"`
	// runHash identifies the rendered template that a child with updatePolicy RunOnce was last created from.
	RunHash string `json:"runHash,omitempty"`
	// runResult is what expressions can read of that child once it is cleaned up, as JSON; empty until it has finished.
	RunResult string `json:"runResult,omitempty"`
	// workloads are those that the child has installed, if it is a release such as a HelmRelease. At most 16 are listed.
	//
	// +optional
	// +listType=atomic
	Workloads []InstalledWorkload `json:"workloads,omitempty"`
	// volumes are the claims of a StatefulSet, or of the StatefulSets of an operator's object or a release. At most 16 are listed.
	//
	// +optional
	// +listType=atomic
	Volumes []VolumeClaim `json:"volumes,omitempty"`

	// wave is the dependency level at which the child was written; teardown goes from the highest to 0.
	Wave int32 `json:"wave,omitempty"`
	// dependsOn is what the node's expressions read of other nodes, sorted: db.status.endpoint, or only db if that isn't a
	// plain path. Long lists are cut off. Of several children of one node, only the first row has it.
	//
	// +listType=atomic
	DependsOn []string `json:"dependsOn,omitempty"`
}

// VolumeClaim is a claim that a StatefulSet has made. It is no child: krop only notices if another takes its place.
type VolumeClaim struct {
	// namespace of the claim.
	Namespace string `json:"namespace"`

	// name of the claim.
	Name string `json:"name"`

	// uid of the claim.
	UID types.UID `json:"uid"`
}

// InstalledWorkload is a Deployment, StatefulSet or DaemonSet of a release. It is no child: krop only reads it.
type InstalledWorkload struct {
	// kind of the workload.
	Kind string `json:"kind"`

	// name of the workload.
	Name string `json:"name"`

	// state is Ready, Applied or Unhealthy, as it would be for a child.
	State State `json:"state"`
}
