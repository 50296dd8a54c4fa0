package graph

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// Graph is an instance with all that it consists of. Its JSON is the output of krop tree -o json, and what krop ui reads.
type Graph struct {
	Instance Instance `json:"instance"`
	// Nodes are the instance's children, and the objects that it only reads, in the order of the blueprint's dependencies.
	Nodes []Node `json:"nodes"`
	Edges []Edge `json:"edges"`
	// Conditions are only set in the graph of a blueprint.
	Conditions []metav1.Condition `json:"conditions,omitempty"`
	// Pipeline is only set in the graph of a blueprint.
	Pipeline []PipelineStep `json:"pipeline,omitempty"`
}

// PipelineStep is a step of a blueprint's pipeline.
type PipelineStep struct {
	Name     string `json:"name"`
	Function string `json:"function"`
	// Conditional says that it has an includeWhen.
	Conditional bool `json:"conditional,omitempty"`
}

// Instance is the object that a consumer has applied.
type Instance struct {
	APIVersion string `json:"apiVersion"`
	Kind       string `json:"kind"`
	// Resource is the plural name of the kind.
	Resource  string `json:"resource"`
	Namespace string `json:"namespace,omitempty"`
	Name      string `json:"name"`
	// Ready is the status of the condition Ready; Unknown if there is none.
	Ready metav1.ConditionStatus `json:"ready"`
	State v1alpha1.Summary       `json:"state,omitempty"`
	// Paused says that krop leaves the instance as it is.
	Paused bool `json:"paused,omitempty"`
	// Orphaned says that the instance's binding, namespace or provider is missing, and that krop doesn't reconcile it.
	Orphaned bool `json:"orphaned,omitempty"`
	// Protected says that an annotation rejects the deletion of the instance.
	Protected bool `json:"protected,omitempty"`
	// Throttled is the message of krop's condition Responsive, which names the objects that keep changing.
	Throttled string `json:"throttled,omitempty"`
	// Hold is the value for the annotation confirm-restore, while the instance is older than its children.
	Hold string `json:"hold,omitempty"`
	// isDefault says that krop has created the instance, so that nobody can delete it.
	isDefault bool
	// DataRecreated is the message of that condition.
	DataRecreated string `json:"dataRecreated,omitempty"`
	// ForeignFields is the message of that condition. Only krop why sets it, in a connected cluster.
	ForeignFields string `json:"foreignFields,omitempty"`
	// PipelineReason is FunctionUnavailable or PipelineFailed while the pipeline has no usable answer.
	PipelineReason string `json:"pipelineReason,omitempty"`
	// Revision of the blueprint that the instance has; 0 if it has none yet.
	Revision int64 `json:"revision,omitempty"`
	// Message is that of the condition Ready; of a paused instance, and of a ready one that keeps an earlier revision, it says why.
	Message   string       `json:"message,omitempty"`
	CreatedAt *metav1.Time `json:"createdAt,omitempty"`

	// unready counts the instances of a blueprint that wait or have failed.
	unready int
	// reason is that of the condition whose message is Message.
	reason string
	// isRevisionUnproven says that it was ready before its revision changed a workload, and has not stayed ready since.
	isRevisionUnproven bool
	// isMoving says that it has not left its previous host yet.
	isMoving bool
	// isDeleted says that it is being deleted, and hasKropsFinalizer that its children are not gone yet.
	isDeleted, hasKropsFinalizer bool
	// runsLastSteps says that its deletion waits for the resources with beforeDeletion.
	runsLastSteps bool
	// notices are the paragraphs about its conditions that the table of reasons has as notices.
	notices string
	// hasLastSteps says that its blueprint has resources with beforeDeletion, so that orphans with data outlive it.
	hasLastSteps bool
	// pausedBy is the annotation that pauses it, if it has one.
	pausedBy string
	// statusWaitingFor is that of its composition.
	statusWaitingFor string
	// hasFinalizers says that it has others than those of krop and its agent.
	hasFinalizers bool
}

// Health groups the states of a node by what a reader has to do about them.
type Health string

const (
	// Healthy nodes need no attention.
	Healthy Health = "healthy"
	// Progressing nodes wait for something, or are being deleted.
	Progressing Health = "progressing"
	// Unhealthy nodes have failed.
	Unhealthy Health = "unhealthy"
	// Ignored nodes are excluded by the blueprint's conditions, or are orphans.
	Ignored Health = "ignored"
)

// Node is a child of the instance, many children of one resource folded into one, or an object that is only read.
type Node struct {
	// ID is unique in the graph.
	ID string `json:"id"`
	// ResourceID is the id of the resource in the blueprint.
	ResourceID string `json:"resourceId"`
	// Plane is where the object lives.
	Plane v1alpha1.Target `json:"plane"`
	// Host is the provider's Host that has the object. In the graph of a blueprint, it has all names, separated by commas.
	Host       string `json:"host,omitempty"`
	APIVersion string `json:"apiVersion,omitempty"`
	Kind       string `json:"kind,omitempty"`
	// Resource is the plural name of the kind.
	Resource  string `json:"resource,omitempty"`
	Namespace string `json:"namespace,omitempty"`
	// Name is empty while it is not known, and of folded children.
	Name       string         `json:"name,omitempty"`
	State      v1alpha1.State `json:"state"`
	Health     Health         `json:"health"`
	Message    string         `json:"message,omitempty"`
	WaitingFor string         `json:"waitingFor,omitempty"`
	// Reason says why it is in this state, as the inventory does.
	Reason string `json:"reason,omitempty"`
	// Key is the name under which a function has returned the object.
	Key string `json:"key,omitempty"`
	// Missing says that the produced child doesn't exist, and can't be written while the pipeline fails.
	Missing bool `json:"missing,omitempty"`
	// CreatedAt is only known of objects that the reader may see.
	CreatedAt *metav1.Time `json:"createdAt,omitempty"`
	// Collection is set if the node stands for many children, or for the objects that a selector finds.
	Collection *Collection `json:"collection,omitempty"`
	// External objects are only read.
	External bool `json:"external,omitempty"`
	// Graph is that of a nested instance, if the reader may see it.
	Graph *Graph `json:"graph,omitempty"`

	// Workloads are those that the child has installed, if it is a release. A slice would keep callers from comparing nodes.
	Workloads *[]v1alpha1.InstalledWorkload `json:"workloads,omitempty"`
	// details are those of its row; may be nil.
	details *v1alpha1.RowDetails
}

// Collection counts the objects that a node stands for.
type Collection struct {
	Ready int `json:"ready"`
	Total int `json:"total"`
}

// Edge says that a node reads a value of another one.
type Edge struct {
	// From is the id of the node that has the value, and To that of the node that reads it.
	From string `json:"from"`
	To   string `json:"to"`
	// Label is the path of the value, such as status.endpoint. It is empty if the whole object is read, and has several
	// paths, separated by commas, if several values are.
	Label string `json:"label,omitempty"`
}
