package engine

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Graph is a blueprint's compiled expressions. Implementations are immutable and safe for concurrent use.
type Graph interface {
	// Start begins an evaluation for an instance that has name, namespace, uid, creationTimestamp and generation. It reads the
	// instance and doesn't change it. It fails if the instance can't be converted to the version that the expressions read.
	Start(instance *unstructured.Unstructured) (Evaluation, error)
	// FieldsRead returns the paths at and below which expressions may read objects of a kind. An empty path is the whole object.
	FieldsRead(kind schema.GroupVersionKind) [][]string
	// Seen returns the instance with a copy of the spec that has only the fields which the graph knows. own is its revision's definition.
	Seen(instance *unstructured.Unstructured, own *apiextensionsv1.CustomResourceDefinition) *unstructured.Unstructured
	// WithNewerAPI returns the same graph for instances that are served with the definition of a later revision.
	WithNewerAPI(served *apiextensionsv1.CustomResourceDefinition) Graph
	// NewerAPI is that definition; nil for the newest revision.
	NewerAPI() *apiextensionsv1.CustomResourceDefinition
}

// Evaluation evaluates the expressions of a graph once, for one state of the observed objects. After a change, a new one is needed.
// The methods for a node are called in the order in which they are declared here, and the nodes in topological order. Not safe for
// concurrent use.
//
// Errors are *Waiting if a value doesn't exist yet, and *ExpressionError if an expression can't succeed with these values.
type Evaluation interface {
	evaluationSettings
	deletionEvaluation
	pipelineEvaluation
	evaluationQueries

	// SelectHost evaluates spec.hosts.select. The result is zero if there is no such expression.
	SelectHost() (HostSelection, error)
	// Ignored says whether the node is excluded, by its own includeWhen or by that of a node it depends on.
	Ignored(id v1alpha1.NodeID) (bool, error)
	// Desired renders the template of a node that isn't External: one object, or one per forEach combination, in order.
	// The objects belong to the evaluation until it ends. The caller may rename and mark them in place,
	// and must have done so before Observe.
	Desired(id v1alpha1.NodeID) ([]*unstructured.Unstructured, error)
	// Reference renders what an External node reads, without target and resource.
	Reference(id v1alpha1.NodeID) (*Reference, error)
	// Observe sets the node's objects that exist, in the order of Desired. For an External node, these are the objects that were
	// read.
	Observe(id v1alpha1.NodeID, objects []*unstructured.Unstructured)
	// Ready evaluates readyWhen on what was observed: nil if all hold.
	Ready(id v1alpha1.NodeID) error
	// ReadyElements is what Ready has found of each object of a list, in the order of Observe: nil for those that
	// are ready. It ends where an expression has failed.
	ReadyElements(id v1alpha1.NodeID) []error
	// Status evaluates the author's status. Fields whose values aren't there yet are left out;
	// pending says what they wait for.
	Status() (fields map[string]any, pending []*Waiting, err error)
	// Conditions evaluates the author's conditions, given krop's own. Those whose values aren't there are left out;
	// pending says what they wait for.
	Conditions(own []Condition) (conditions []Condition, pending []*Waiting, err error)
}

// evaluationSettings come before the first node.
type evaluationSettings interface {
	// StopIf lets the evaluation end early.
	StopIf(abandoned func() bool)
	// OnlyCheck also renders the children that have to wait for an outdated status.
	OnlyCheck()
	// NameWith lets templates read the final names of their own objects.
	NameWith(final func(node *Node, written types.NamespacedName) (types.NamespacedName, error))
}

// deletionEvaluation is for the plan of a deletion. Each method takes the place of all others for its node.
type deletionEvaluation interface {
	// LeaveOut excludes a node.
	LeaveOut(id v1alpha1.NodeID)
	// AssumeReady takes a node's objects as they are.
	AssumeReady(id v1alpha1.NodeID, objects []*unstructured.Unstructured)
}

// pipelineEvaluation is for a graph that has a pipeline. Its methods need all nodes that the pipeline reads to be visited.
type pipelineEvaluation interface {
	// StepIncluded evaluates the includeWhen of a step of Pipeline.Steps.
	StepIncluded(index int) (bool, error)
	// Available returns nil if the objects of a node exist and are ready, and otherwise *Waiting.
	Available(id v1alpha1.NodeID) error
	// Narrowed is the instance without the fields that a rollback has kept; nil if there are none. Don't change it.
	Narrowed() *unstructured.Unstructured
	// Answered sets what expressions see as pipeline.status, or why there is no answer.
	Answered(status map[string]any, err error)
	// Produced follows Desired, which renders one object with the namespace for a produced node. It sets the node's real objects, or
	// why there are none. It may change them.
	Produced(id v1alpha1.NodeID, objects []*unstructured.Unstructured, err error)
}

// evaluationQueries say where values come from, and what is going to be rendered. They have no place in the order.
type evaluationQueries interface {
	// ExcludesItself says whether one of the node's own includeWhen is false, and reads no node that is left out. For a node with
	// BeforeDeletion, so does such a forEach that is empty.
	ExcludesItself(id v1alpha1.NodeID) bool
	// IsNamedByExcluded says whether the node's forEach, name or namespace reads an optional node that is left out.
	IsNamedByExcluded(id v1alpha1.NodeID) bool
	// IsNamedInSpec says whether the consumer has written the name of a rendered reference into the spec. A default does not count.
	IsNamedInSpec(id v1alpha1.NodeID) bool
	// Expected is the object that a reference is going to read.
	Expected(id v1alpha1.NodeID) (types.NamespacedName, error)
	// Names are the final names of the objects of a node that waits. It fails if these, or its includeWhen, have to wait too.
	Names(id v1alpha1.NodeID) ([]types.NamespacedName, error)
	// Replicas is spec.replicas of these objects, where it is an expression that reads only the instance.
	Replicas(id v1alpha1.NodeID) map[types.NamespacedName]int64
	// NamespacesIn says where a planned or existing child has namespaces that consumers write, and that mean the consumer's own.
	NamespacesIn(id v1alpha1.NodeID, child *unstructured.Unstructured) []knownkinds.Reference
	// ExpressionInputs are the nodes that an expression of a node reads. The id is empty for the instance's status.
	ExpressionInputs(id v1alpha1.NodeID, source string) []v1alpha1.NodeID
	// FieldInputs are the nodes that a field of a template is computed from. The path is as API servers print it.
	FieldInputs(id v1alpha1.NodeID, path string) []v1alpha1.NodeID
	// ChangedInputs are the nodes that those fields of a template read in which the two objects differ.
	ChangedInputs(id v1alpha1.NodeID, desired, live *unstructured.Unstructured) []v1alpha1.NodeID
	// InstanceFields are the sorted fields of the instance, such as spec.env, that a field of a template is computed from.
	InstanceFields(id v1alpha1.NodeID, path string) []string
}
