package engine

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/engine/readiness"
	"go.opendefense.cloud/krop/pkg/message/redact"
)

// Observed has the children that exist. In preflight, it also has the results of dry runs.
type Observed map[v1alpha1.ObjectKey]*unstructured.Unstructured

// Outcome is the result of planning a node.
type Outcome string

const (
	// Desired nodes have objects that should exist.
	Desired Outcome = "Desired"
	// Pending nodes wait for a value.
	Pending Outcome = "Pending"
	// Ignored nodes should have no objects.
	Ignored Outcome = "Ignored"
	// Failed nodes have an expression that fails on this instance.
	Failed Outcome = "Failed"
)

// Plan is what an instance should consist of, given the observed children. When one of them changes, a new plan is made. Not safe
// for concurrent use.
type Plan struct {
	// Nodes are in the program's order.
	Nodes []NodePlan
	// Connections are external nodes that read the connection Secrets of produced children. Until all are read, the plan has no Call. Each
	// has the ID of a node of the child's kind. One that has an Origin is read through that export.
	Connections []NodePlan
	// Status holds the author's status fields that can be evaluated, without conditions.
	Status map[string]any
	// StatusWaiting says what the fields that are left out wait for.
	StatusWaiting []*Waiting
	// StatusError is set when a status expression fails.
	StatusError error
	// Host is the instance's Host; empty for the administrator's host.
	Host string
	// HostFields are the fields by which a new instance has selected its Host.
	HostFields []string
	// HostError is set if a new instance selects no Host of the blueprint, or an edit another one. All nodes on the host have failed then.
	HostError *ExpressionError
	// Composite is the identity that functions see; nil unless the pipeline has a composite.
	Composite *v1alpha1.CompositeIdentity
	// HostNamespaces are the isolated namespaces that functions are told. They have to exist, even if no child is in them.
	HostNamespaces []string
	// Call is set if the plan lacks the reply to it. The produced nodes are Pending until it is in PlanInput.Replies.
	Call *Call
	// Answer is the pipeline's answer that the plan follows; nil if there is none.
	Answer *Answer
	// PipelineError is set if the pipeline has failed or its answer can't be used. All produced nodes have failed then.
	PipelineError *ExpressionError

	evaluation Evaluation // nil with a startError
	startError error
	observed   Observed
	found      Observed
	// secrets hides values in what the controllers of children report.
	secrets *redact.Redactor
	// called says that the plan depends on a call of the pipeline. pipelineWaiting is why it has neither an answer nor an error.
	called          bool
	pipelineWaiting *Waiting
	// lacksDetails says which connection details the instance waits for; may be empty.
	lacksDetails string
	// incomplete are the produced nodes and their dependents, while the answer may lack objects that a later one has.
	incomplete map[v1alpha1.NodeID]bool
	// wanted and awaited are the caches of DemandFor.
	wanted  map[v1alpha1.ObjectKey]bool
	awaited map[v1alpha1.NodeID]sets.Set[v1alpha1.ObjectKey]
}

// NodePlan is the plan for one node.
type NodePlan struct {
	*Node
	// DeletionPolicy is the node's, or what the instance has chosen for children that hold data.
	DeletionPolicy v1alpha1.DeletionPolicy
	Outcome        Outcome
	// Children are the node's objects, if it is Desired. External nodes have none.
	Children []Child
	// Reference is what an External node reads. It is also set if the object doesn't exist, but not while the reference can't be
	// rendered.
	Reference *Reference
	// IsConnection says that the node is one of Plan.Connections.
	IsConnection bool
	// GuardedSecrets are what a Guarded node reads, and what it is going to read once the planned children are written.
	GuardedSecrets []v1alpha1.ObjectKey
	// SharesSecret is set by whoever acts on the plan, if another consumer has one of these too.
	SharesSecret bool
	// SharesExternal is set likewise, if another consumer has the external object of a child too.
	SharesExternal bool
	// Found is what was read for Reference, in the order that expressions see it in.
	Found []*unstructured.Unstructured
	// Unreadable says why Reference could not be read, in words for the instance's user.
	Unreadable string
	// Waiting is set if Pending, and if Desired and observed but not ready.
	Waiting *Waiting
	// Err is set if Failed, and if Desired and a readyWhen fails on what is observed.
	Err *ExpressionError
	// Ready is set when all children are observed and every readyWhen holds.
	Ready bool

	data fate.Data
}

// Child is one object that should exist.
type Child struct {
	Key v1alpha1.ObjectKey
	// ProducedKey is the key under which the pipeline has returned the child; empty for children of templates.
	ProducedKey string
	// GeneratedName says that krop has made up the name for a Composed node, so that no other instance arrives at it by accident.
	GeneratedName bool
	// Object is what to apply: named, marked, and carrying AnnotationDesiredHash.
	Object *unstructured.Unstructured
	// Observed is the object as it exists, nil if it isn't known to.
	Observed *unstructured.Unstructured
	// Ready and Waiting are set for each object of a list if the list as a whole isn't ready: whether every readyWhen holds for the
	// object, and if not, what it waits for.
	Ready   bool
	Waiting *Waiting
	// Run is zero unless the node has the update policy RunOnce.
	Run Run

	// hashed is Object as it was when it got its hash; nil unless an update may replace the child.
	hashed *unstructured.Unstructured
	// verdict is what the pipeline says about a produced child.
	verdict Verdict
	// standIn is that of PlanInput.StandIns; usually nil.
	standIn *unstructured.Unstructured
	// installed is that of PlanInput.Installed; usually nil.
	installed *readiness.Installed
}
