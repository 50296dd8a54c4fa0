package engine

import (
	"slices"
	"time"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Program is a compiled blueprint. It is immutable and safe for concurrent use. A changed blueprint is compiled to a new program.
type Program struct {
	// Blueprint is the name of the ResourceGraphDefinition.
	Blueprint string
	// Export is the export that the blueprint is published as.
	Export v1alpha1.ExportKey
	// Installation identifies this krop on a host that several krops share.
	Installation string
	// SpecHash identifies the spec that was compiled: 16 lower-case hexadecimal digits.
	SpecHash string
	// CRD describes the kind of the instances, with the status subresource, and krop's status fields besides the author's. Its first
	// version is the blueprint's apiVersion, which is stored; earlier ones follow. It is never created in a cluster.
	CRD *apiextensionsv1.CustomResourceDefinition
	// Conversion converts instances between these versions; nil if all have the same fields.
	Conversion Conversion
	// Schema is the part of the blueprint that CRD and Conversion were compiled from.
	Schema *v1alpha1.Schema
	// Expanded are the blueprint's resources with values in place of variables; nil if it has no variables.
	Expanded []v1alpha1.Resource
	// Revision is the number of the GraphRevision that the program was compiled from; 0 until there is one.
	Revision int64
	// Claims are what consumers have to accept for the nodes in their workspaces, without identities of APIs.
	Claims []v1alpha1.PermissionClaim
	// DefaultClaims says which objects these claims cover in a binding that a WorkspaceType creates.
	DefaultClaims v1alpha1.DefaultClaims
	// DefaultInstance names the instance that each workspace with a binding gets; empty for none.
	DefaultInstance string
	// Kinds are the kinds that the blueprint was compiled against. If one of them changes, the blueprint has to be compiled again.
	Kinds UsedKinds
	// Nodes are in topological order: a node comes after all that it depends on.
	Nodes []Node

	// Pipeline is nil if the blueprint has none.
	Pipeline *Pipeline

	// Hosts are the provider's Hosts that instances can be on. Without any, they are on the administrator's host.
	Hosts []string
	// Isolates says that each namespace of each consumer has its own namespace on the host.
	Isolates bool
	// SelectsHost says that an expression chooses among the Hosts.
	SelectsHost bool
	// NamespaceLabels and NamespaceObjects are for each isolated namespace. The latter have only Key and Object, without a namespace.
	NamespaceLabels  map[string]string
	NamespaceObjects []Child

	// TeardownOnly says that the program stands in for a blueprint that doesn't compile. It can't plan.
	TeardownOnly bool
	// Graph evaluates the blueprint's expressions.
	Graph Graph
	// MetadataReads are the fields of the instance's metadata that expressions read, each as a path below metadata.
	// An empty path stands for all of it.
	MetadataReads [][]string
	// RenewedBy are the fields of the instance that a renewOn reads, such as spec.rotation.
	RenewedBy []string
	// DataPolicy is for children that hold data; nil if they are deleted like all others.
	DataPolicy *v1alpha1.DataPolicy
	// AllowDataLoss is that of the GraphRevision: for ids of nodes, the last revision that may delete their data.
	AllowDataLoss map[string]int64
	// FirstIDs are those of the GraphRevision, or what the blueprint itself says until there is one.
	FirstIDs FirstIDs
	// CompiledBytes estimates the memory of the expressions. It is 0 until the program has a revision.
	CompiledBytes int64
	// SchemaBytes estimates the memory of CRD while it is served. It is 0 outside the server.
	SchemaBytes int64
	// Warnings are for the blueprint's author.
	Warnings []Warning
	// Limits bound what an instance may be composed of.
	Limits budget.Limits
}

// Warning is about a field of a blueprint that compiles, but is probably not meant so.
type Warning struct {
	Field, Message string
	// Fault is nil for a guess.
	Fault *Fault
}

// Node is one resource of a blueprint.
type Node struct {
	ID             v1alpha1.NodeID
	Target         v1alpha1.Target
	GVK            schema.GroupVersionKind
	GVR            schema.GroupVersionResource
	Namespaced     bool
	Collection     bool // has forEach
	External       bool // externalRef: read, never written
	Produced       bool // the pipeline returns its objects; Collection is set too
	Selects        bool // External by selector: a list in expressions, as Collection is
	HasReadyWhen   bool // otherwise the children's own status says whether the instance has to wait for them
	DependsOn      []v1alpha1.NodeID
	Reads          []string // what expressions read of DependsOn, for the inventory's field dependsOn
	Level          int32    // 0 for nodes that depend on no other; otherwise one more than the highest of DependsOn
	ConflictPolicy v1alpha1.ConflictPolicy
	DeletionPolicy v1alpha1.DeletionPolicy
	UpdatePolicy   v1alpha1.UpdatePolicy
	// BeforeDeletion is zero unless only the plan of a deletion has the node's children. Then it is how long the others wait for them.
	BeforeDeletion time.Duration
	// Dispensable are those of DependsOn with which the node is not left out.
	Dispensable []v1alpha1.NodeID
	// Generated are the keys with random values, if the children are Secrets.
	Generated []GeneratedKey
	// Guarded says that the node reads a Secret on a shared plane by a name that two consumers may both arrive at.
	Guarded bool
	// Managed says that the children are managed resources on a shared plane: each stands for an external object.
	Managed bool
	// Shared says that the author lets consumers have the same object.
	Shared bool
	// Reserved are the names of its children that no other consumer may have.
	Reserved []knownkinds.Reserved
	// DataNames identify the data of its children, whether they are reserved or not.
	DataNames []knownkinds.Rule
	// AlsoReserved are the names that only the newest revision reserves, if this is an earlier one.
	AlsoReserved []knownkinds.Reserved
	// ExposesMessages and ExposesLogs say what consumers may see of the children and their Pods.
	ExposesMessages, ExposesLogs bool
	// Access says what consumers may do with them. It only counts as far as the newest revision has it too.
	Access Access
	// StatusReads are the fields of a status that expressions may read, for a node with the update policy RunOnce.
	StatusReads []string
	// Data is what the author says about HoldsData; nil if nothing.
	Data   *bool
	Naming v1alpha1.Naming
	// Stateful says that the kind is a custom one whose definition has a sign of state.
	Stateful bool
	// Stateless says that the table of known kinds denies data in the kind.
	Stateless bool
	// Overwrites says that the children are runs that nothing waits for, such as a restore. To repeat one may overwrite data. A run that others
	// wait for, such as a migration, is made to be repeated.
	Overwrites bool
	// Identity has the values of a child whose change uninstalls a release; nil if there are none.
	Identity *knownkinds.Identity
	// Isolated says that the node's objects are in isolated namespaces of the consumer, or are such namespaces.
	Isolated bool
	// Composed says that the node is produced by a pipeline with a composite. Its children have the names that functions choose.
	Composed bool
	// SetsNamespace says that the node has produced.namespace.
	SetsNamespace bool
	// Namespace is that of the template, if it has no expression.
	Namespace      string
	ExternalFields []FieldPath // set when a child is created, and then left to others
	// Origin is the export that the child's kind comes from, if the kind is bound from one. If krop serves that export, the
	// children are instances themselves.
	Origin v1alpha1.ExportKey
	Traits Traits
}

// Traits are what readiness and the open questions depend on, apart from the object.
type Traits struct {
	// Categories are those of the kind that the table of known kinds may ask for.
	Categories []string
	// ReadsGeneration says that a readyWhen names observedGeneration.
	ReadsGeneration bool
	// MayBeAbsent says that the node is an externalRef with optional.
	MayBeAbsent bool
	// Reads are the nodes that its expressions read, without those that it only comes after.
	Reads []v1alpha1.NodeID
	// IsConditional says that it has an includeWhen.
	IsConditional bool
	// HasStatus says that the kind has a status, and that it is not krop's own.
	HasStatus bool
	// ReadyWhenExample fits the kind's schema, and follows the object's name and a dot. It is empty if the schema suggests none.
	ReadyWhenExample string
	// OpenNames lists the fields of an unknown kind that two consumers can make equal, with the line that reserves them. It may be empty.
	OpenNames string
}

// Condition is a condition of an instance, without its times.
type Condition struct {
	Type, Status, Reason, Message string
}

// Composes says whether instances have children of the export's kind.
func (p *Program) Composes(export v1alpha1.ExportKey) bool {
	return slices.ContainsFunc(p.Nodes, func(node Node) bool { return node.Origin == export })
}

// Resource is that of the program's own kind.
func (p *Program) Resource() schema.GroupResource {
	if p.CRD == nil {
		return schema.GroupResource{}
	}
	return schema.GroupResource{Group: p.CRD.Spec.Group, Resource: p.CRD.Spec.Names.Plural}
}
