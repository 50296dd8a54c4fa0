package v1alpha1

import (
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

// GroupVersion is the group and version of krop's own API.
var GroupVersion = schema.GroupVersion{Group: "krop.opendefense.cloud", Version: "v1alpha1"}

// Target names the plane on which a resource of a blueprint lives.
//
// +kubebuilder:validation:Enum=consumer;provider;host
type Target string

const (
	// TargetConsumer is the workspace of the consumer that owns the instance.
	TargetConsumer Target = "consumer"
	// TargetProvider is the workspace in which the blueprint lives.
	TargetProvider Target = "provider"
	// TargetHost is a Host that the blueprint names, or else the host cluster that krop was started with.
	TargetHost Target = "host"
)

// ConflictPolicy says what to do about an object that exists and isn't the instance's.
//
// +kubebuilder:validation:Enum=Fail;Adopt
type ConflictPolicy string

const (
	// ConflictFail refuses the write with 409.
	ConflictFail ConflictPolicy = "Fail"
	// ConflictAdopt takes the object over if it carries no owner's mark.
	ConflictAdopt ConflictPolicy = "Adopt"
)

// DeletionPolicy says what happens to a child that its instance no longer wants.
//
// +kubebuilder:validation:Enum=Delete;Orphan;Retain
type DeletionPolicy string

const (
	// DeletionDelete deletes the child.
	DeletionDelete DeletionPolicy = "Delete"
	// DeletionOrphan leaves the child and takes krop's marks off it. The next instance of the same name continues with it.
	DeletionOrphan DeletionPolicy = "Orphan"
	// DeletionRetain is like DeletionOrphan, but no instance gets the child until somebody removes AnnotationRetained from it.
	DeletionRetain DeletionPolicy = "Retain"
)

// Keeps says whether the child stays.
func (p DeletionPolicy) Keeps() bool { return p == DeletionOrphan || p == DeletionRetain }

// Exposure is something that consumers may see of a child outside their workspace, or do with it.
//
// +kubebuilder:validation:Enum=messages;logs;portforward;exec;run
type Exposure string

const (
	// ExposeMessages passes on the messages that say why the child or its Pods are not ready.
	ExposeMessages Exposure = "messages"
	// ExposeLogs lets consumers read the logs of the child's Pods.
	ExposeLogs Exposure = "logs"
	// ExposePortForward lets consumers connect to the resource's ports on the child's Pods.
	ExposePortForward Exposure = "portforward"
	// ExposeExec lets consumers run commands in the child's Pods.
	ExposeExec Exposure = "exec"
	// ExposeRun lets consumers start a CronJob now, or repeat a Job that has failed.
	ExposeRun Exposure = "run"
)

// ResourceGraphDefinition is a blueprint: it describes a kind of API and the resources that every
// instance of that kind is composed of. krop compiles it when it is applied, refuses it with all of
// its errors if it does not compile, and publishes it as an APIExport of the same workspace.
//
// +kubebuilder:object:root=true
// +kubebuilder:subresource:status
// +kubebuilder:resource:scope=Cluster,path=resourcegraphdefinitions,singular=resourcegraphdefinition,shortName=rgd,categories=krop
// +kubebuilder:printcolumn:name="Kind",type=string,JSONPath=`.spec.schema.kind`
// +kubebuilder:printcolumn:name="Export",type=string,JSONPath=`.status.exportedAPI`
// +kubebuilder:printcolumn:name="Revision",type=integer,JSONPath=`.status.revision`
// +kubebuilder:printcolumn:name="Rollout",type=string,JSONPath=`.status.rollout.state`
// +kubebuilder:printcolumn:name="Instances",type=integer,JSONPath=`.status.instances`
// +kubebuilder:printcolumn:name="Ready",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].status`
// +kubebuilder:printcolumn:name="Reason",type=string,JSONPath=`.status.conditions[?(@.type=="Ready")].reason`
// +kubebuilder:printcolumn:name="Age",type=date,JSONPath=`.metadata.creationTimestamp`
type ResourceGraphDefinition struct {
	metav1.TypeMeta   `json:",inline"`
	metav1.ObjectMeta `json:"metadata,omitempty"`

	// spec is what the provider wants to offer.
	//
	// +kubebuilder:validation:Required
	Spec ResourceGraphDefinitionSpec `json:"spec"`

	// status says whether the API is published, and how far its rollout is.
	//
	// +optional
	Status ResourceGraphDefinitionStatus `json:"status,omitempty"`
}

// ResourceGraphDefinitionList is a list of blueprints.
//
// +kubebuilder:object:root=true
type ResourceGraphDefinitionList struct {
	metav1.TypeMeta `json:",inline"`
	metav1.ListMeta `json:"metadata,omitempty"`
	Items           []ResourceGraphDefinition `json:"items"`
}

// ResourceGraphDefinitionSpec is kro's language, plus a target and two policies per resource.
type ResourceGraphDefinitionSpec struct {
	// Whoever applies a blueprint replaces its parts as a whole. Otherwise, fields that somebody else had set, such as by a
	// rollback, would stay beside those of the file.

	// schema defines the kind that consumers use: its names, its fields, its status.
	//
	// +kubebuilder:validation:Required
	// +structType=atomic
	Schema *Schema `json:"schema,omitempty"`

	// variables name values that expressions read as ${variables.NAME}. Any string in a value may hold ${} expressions.
	// Reading a variable means the same as writing its value in that place.
	//
	// +optional
	// +mapType=atomic
	Variables map[string]apiextensionsv1.JSON `json:"variables,omitempty"`

	// resources are the objects that an instance is composed of. They may refer to each other with
	// ${id.path} expressions, which also gives the order in which they are written.
	//
	// +optional
	// +listType=atomic
	Resources []Resource `json:"resources,omitempty"`

	// pipeline computes objects with composition functions. Resources with produced say where these objects go.
	//
	// +optional
	// +structType=atomic
	Pipeline *Pipeline `json:"pipeline,omitempty"`

	// defaultTarget is the target of resources that have none. The default is consumer.
	//
	// +optional
	DefaultTarget Target `json:"defaultTarget,omitempty"`

	// hosts says on which cluster, and in which namespaces, the resources with target host are.
	//
	// +optional
	// +structType=atomic
	Hosts *Hosts `json:"hosts,omitempty"`

	// dataPolicy says what happens to objects that hold data when the instance no longer wants them, and what consumers may choose.
	//
	// +optional
	// +structType=atomic
	DataPolicy *DataPolicy `json:"dataPolicy,omitempty"`

	// defaultClaims says what a binding grants if a WorkspaceType creates it. With Own, the default, it grants what krop bind does:
	// only the blueprint's own objects, wherever that is enough. With All, it grants all objects of each claimed resource.
	//
	// +optional
	DefaultClaims DefaultClaims `json:"defaultClaims,omitempty"`

	// defaultInstance makes krop create one instance, with the schema's defaults, in each workspace that binds the API. The kind must
	// be cluster-scoped.
	//
	// +optional
	// +structType=atomic
	DefaultInstance *DefaultInstance `json:"defaultInstance,omitempty"`

	// rollout says how instances get a new revision of the blueprint.
	//
	// +optional
	Rollout *Rollout `json:"rollout,omitempty"`

	// limits bound what one consumer may have of the API.
	//
	// +optional
	Limits *Limits `json:"limits,omitempty"`
}

// Scope says whether instances live in namespaces.
//
// +kubebuilder:validation:Enum=Namespaced;Cluster
type Scope string

const (
	// ScopeNamespaced instances live in a namespace of the consumer's workspace.
	ScopeNamespaced Scope = "Namespaced"
	// ScopeCluster instances live in the consumer's workspace itself.
	ScopeCluster Scope = "Cluster"
)

// Schema describes the published kind in kro's SimpleSchema.
//
// +kubebuilder:validation:XValidation:rule="has(self.plural) == has(oldSelf.plural)",message="plural is immutable",fieldPath=".plural"
type Schema struct {
	// kind is the name of the published kind, in PascalCase. Immutable.
	//
	// +kubebuilder:validation:Required
	// +kubebuilder:validation:Pattern=`^[A-Z][a-zA-Z0-9]{0,62}$`
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="kind is immutable"
	Kind string `json:"kind,omitempty"`

	// description tells consumers what the kind offers, in kubectl explain and in the catalogue.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=2048
	Description string `json:"description,omitempty"`

	// plural is the name of the published resource, in lower case. Immutable.
	// The default is the English plural of kind.
	//
	// +optional
	// +kubebuilder:validation:MaxLength=63
	// +kubebuilder:validation:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="plural is immutable"
	Plural string `json:"plural,omitempty"`

	// apiVersion is the version of the published kind, such as v1alpha1. It can only move forward, as from v1alpha1 to v1beta1.
	//
	// +kubebuilder:validation:Required
	// +kubebuilder:validation:Pattern=`^v[0-9]+(alpha[0-9]+|beta[0-9]+)?$`
	APIVersion string `json:"apiVersion,omitempty"`

	// group is the API group of the published kind. Immutable.
	//
	// +optional
	// +kubebuilder:default="kro.run"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="group is immutable"
	Group string `json:"group,omitempty"`

	// scope is Namespaced or Cluster. Immutable.
	//
	// +optional
	// +kubebuilder:default="Namespaced"
	// +kubebuilder:validation:XValidation:rule="self == oldSelf",message="scope is immutable"
	Scope Scope `json:"scope,omitempty"`

	// spec describes the fields that a consumer sets, in SimpleSchema:
	// {"size": "integer | default=1 minimum=1"}.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Spec runtime.RawExtension `json:"spec,omitempty"`

	// types are reusable SimpleSchema types that spec can name.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Types runtime.RawExtension `json:"types,omitempty"`

	// from takes more fields of spec and status from the kind of a resource, with their descriptions, defaults and rules.
	//
	// +optional
	From *KindFields `json:"from,omitempty"`

	// validations are rules for the whole spec, as in a CRD's x-kubernetes-validations. self is the spec.
	//
	// +optional
	// +listType=atomic
	Validations []apiextensionsv1.ValidationRule `json:"validations,omitempty"`

	// status describes the fields that krop fills in, each a ${} expression over the resources:
	// {"endpoint": "${server.status.endpoint}"}.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Status runtime.RawExtension `json:"status,omitempty"`

	// previousVersions are earlier versions of the kind that clients can still use, or that instances are still stored in.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=8
	// +listType=map
	// +listMapKey=apiVersion
	PreviousVersions []PreviousVersion `json:"previousVersions,omitempty"`

	// kept has what later revisions had added to the API. A rollback sets it, so that consumers keep their values.
	//
	// +optional
	Kept *KeptSchema `json:"kept,omitempty"`

	// additionalPrinterColumns are the columns of kubectl get. If set, krop's default columns are left out, except for
	// the one that says what an instance waits for.
	//
	// +optional
	AdditionalPrinterColumns []apiextensionsv1.CustomResourceColumnDefinition `json:"additionalPrinterColumns,omitempty"`

	// scale adds the scale subresource, which kubectl scale and autoscalers use.
	//
	// +optional
	Scale *apiextensionsv1.CustomResourceSubresourceScale `json:"scale,omitempty"`

	// selectableFields are the fields of spec and status that field selectors can name.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=8
	// +listType=atomic
	SelectableFields []apiextensionsv1.SelectableField `json:"selectableFields,omitempty"`

	// shortNames are aliases of the kind for kubectl.
	//
	// +optional
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	// +listType=set
	ShortNames []string `json:"shortNames,omitempty"`

	// categories are groups of kinds that kubectl get can name, such as "all".
	//
	// +optional
	// +kubebuilder:validation:MaxItems=32
	// +kubebuilder:validation:items:MaxLength=63
	// +kubebuilder:validation:items:Pattern=`^[a-z]([-a-z0-9]*[a-z0-9])?$`
	// +listType=set
	Categories []string `json:"categories,omitempty"`

	// metadata has labels and annotations for the published schema and the APIExport, and the rule for names of instances.
	//
	// +optional
	Metadata *SchemaMetadata `json:"metadata,omitempty"`
}

// SchemaMetadata has the metadata of the published APIResourceSchema and APIExport, and rules for that of instances.
type SchemaMetadata struct {
	// labels of the published schema and export.
	//
	// +optional
	Labels map[string]string `json:"labels,omitempty"`

	// annotations of the published schema and export.
	//
	// +optional
	Annotations map[string]string `json:"annotations,omitempty"`

	// validation restricts the metadata of new instances.
	//
	// +optional
	Validation *MetadataValidation `json:"validation,omitempty"`
}

// MetadataValidation restricts the metadata of new instances.
type MetadataValidation struct {
	// name is the rule for metadata.name, as markers of SimpleSchema without a type, such as maxLength=30.
	// It can have minLength, maxLength, pattern, enum, validation and message. Instances that exist keep their names.
	//
	// +optional
	Name string `json:"name,omitempty"`
}

// Resource is one node of the graph: an object that krop writes, or one that it only reads.
//
// +kubebuilder:validation:XValidation:rule="has(self.produced) ? !has(self.template) && !has(self.externalRef) : has(self.template) != has(self.externalRef)",message="exactly one of template, externalRef or produced must be set"
type Resource struct {
	// The engine fills in defaults, and not the schema: kubectl apply compares lists as a whole, and would
	// take a value that the server has filled in for a difference, each time.

	// id names the resource in expressions: ${id.status.field}. lowerCamelCase, unique in the blueprint.
	//
	// +kubebuilder:validation:Required
	ID string `json:"id"`

	// previousId is an id that the resource had before it was renamed. With it, the resource keeps its children.
	//
	// +optional
	PreviousID string `json:"previousId,omitempty"`

	// target is the plane on which the resource lives: the consumer's workspace, the provider's workspace, or the host
	// cluster. The default is the blueprint's defaultTarget.
	//
	// +optional
	Target Target `json:"target,omitempty"`

	// conflictPolicy says what to do if the object exists already and is not this instance's:
	// Fail (the default) refuses the write, Adopt takes the object over if nobody owns it.
	//
	// +optional
	ConflictPolicy ConflictPolicy `json:"conflictPolicy,omitempty"`

	// deletionPolicy says what happens to the object when the instance no longer wants it:
	// Delete (the default), or Orphan and Retain, which leave it in place.
	//
	// +optional
	DeletionPolicy DeletionPolicy `json:"deletionPolicy,omitempty"`

	// updatePolicy says how the object follows a change of its template. InPlace (the default) updates it. Replace deletes it and
	// creates it again if an immutable field changes. RunOnce does so for each change, and does not create a finished object
	// again after it was cleaned up.
	//
	// +optional
	UpdatePolicy UpdatePolicy `json:"updatePolicy,omitempty"`

	// repeatOn is a text that may hold ${} expressions, for updatePolicy RunOnce. A run that has succeeded is repeated whenever its
	// result changes, and for no other change of the template.
	//
	// +optional
	RepeatOn string `json:"repeatOn,omitempty"`

	// beforeDeletion makes krop create the object when the instance is deleted, as for a last backup. The other children stay until it
	// is ready. Then it is released, unless it is a Job. If it fails, the instance's data becomes orphans.
	//
	// +optional
	BeforeDeletion *BeforeDeletion `json:"beforeDeletion,omitempty"`

	// holdsData says whether the object, or what belongs to it, holds data that can't be made again. By default, that is so
	// for volumes, StatefulSets, Namespaces, CustomResourceDefinitions, and custom resources with a sign of state: the category
	// managed, a storage class or volume claim in their schema, or a finalizer. The table of known kinds adds more. Other custom
	// resources and kinds from an APIExport are assumed to hold data, so that an edit which drops one needs a consent.
	//
	// +optional
	HoldsData *bool `json:"holdsData,omitempty"`

	// naming says how the object is named in the provider's workspace or on the host. By default, krop adds a hash to the
	// template's name.
	//
	// +optional
	Naming *Naming `json:"naming,omitempty"`

	// externalFields are fields that krop sets when it creates the object, and then leaves to other controllers, such
	// as spec.replicas for an autoscaler. Elements of lists are named: spec.template.spec.containers[web].image.
	//
	// +optional
	// +listType=atomic
	ExternalFields []string `json:"externalFields,omitempty"`

	// expose says what consumers may see of the object and its Pods, or do with them: messages, logs, portforward, exec and
	// run. By default, they only learn why it is not ready, as a reason from a fixed list.
	//
	// +optional
	// +listType=set
	Expose []Exposure `json:"expose,omitempty"`

	// ports are the TCP ports of the Pods that consumers may connect to. portforward in expose needs at least one.
	//
	// +optional
	// +listType=set
	// +kubebuilder:validation:MaxItems=16
	Ports []int32 `json:"ports,omitempty"`

	// template is the object to write. Any string in it may hold ${} expressions.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	// +kubebuilder:validation:Type=object
	Template runtime.RawExtension `json:"template,omitempty"`

	// generate adds keys with random values to the template of a Secret. The values are stored only in that Secret, which
	// therefore holds data.
	//
	// +optional
	// +kubebuilder:validation:MaxProperties=64
	Generate map[string]GeneratedValue `json:"generate,omitempty"`

	// shared says that all consumers may read whatever the externalRef finds in the provider's workspace or on the host. For
	// children, it says that consumers may have the same names outside the namespace, and select each other's objects.
	//
	// +optional
	Shared bool `json:"shared,omitempty"`

	// unique has the fields that name something outside the object's namespace, such as spec.topicName or spec.rules[*].host. No two
	// consumers can have the same value. The default comes from the table of known kinds. An empty list reserves nothing.
	//
	// +optional
	// +listType=atomic
	// +kubebuilder:validation:MaxItems=16
	Unique *[]string `json:"unique,omitempty"`

	// outsideData is for an object that only names its data, as one for a database, a topic or a bucket does. The default comes from
	// the table of known kinds.
	//
	// +optional
	OutsideData *OutsideData `json:"outsideData,omitempty"`

	// externalRef is an object to read. krop never writes, labels or deletes it.
	//
	// +optional
	ExternalRef *ExternalRef `json:"externalRef,omitempty"`

	// produced takes objects of one kind from the pipeline. In expressions, the resource is a list of them, sorted by key.
	//
	// +optional
	Produced *Produced `json:"produced,omitempty"`

	// readyWhen are ${} expressions over this resource that must all be true before resources that
	// depend on it are written. Without any, those are written as soon as it exists, and the instance is Ready when the
	// resource's own status says that it is.
	//
	// +optional
	ReadyWhen []string `json:"readyWhen,omitempty"`

	// includeWhen are ${} expressions that must all be true for the resource to exist.
	//
	// +optional
	IncludeWhen []string `json:"includeWhen,omitempty"`

	// after are the ids of resources that must exist and satisfy their readyWhen before this one is written or read, unless
	// they are left out. They are deleted after this one.
	//
	// +optional
	// +listType=atomic
	After []string `json:"after,omitempty"`

	// optional are the ids of resources that this one reads, but can do without. If includeWhen leaves one of them out, this
	// resource stays, and reads it as none: ${cache.?metadata.name.orValue("")}.
	//
	// +optional
	// +listType=atomic
	Optional []string `json:"optional,omitempty"`

	// forEach turns the resource into a collection: one object for every combination of the values.
	// Each entry maps one variable name to a ${} expression that gives a list.
	//
	// +optional
	ForEach []ForEachDimension `json:"forEach,omitempty"`
}

// ForEachDimension maps one variable name to an expression that gives a list.
//
// +kubebuilder:validation:MinProperties=1
// +kubebuilder:validation:MaxProperties=1
type ForEachDimension map[string]string

// ExternalRef names an object, or selects objects, that exist independently of the instance.
type ExternalRef struct {
	// apiVersion of the object, such as v1 or apps/v1.
	//
	// +kubebuilder:validation:Required
	APIVersion string `json:"apiVersion"`

	// kind of the object.
	//
	// +kubebuilder:validation:Required
	Kind string `json:"kind"`

	// metadata says which object, or which objects.
	//
	// +kubebuilder:validation:Required
	Metadata ExternalRefMetadata `json:"metadata"`

	// optional lets the instance be ready while the object does not exist. Meanwhile, the resources that read it are neither created,
	// changed nor deleted, unless they list it in their own optional.
	//
	// +optional
	Optional bool `json:"optional,omitempty"`
}

// ExternalRefMetadata has either a name or a selector.
type ExternalRefMetadata struct {
	// name of the object. May hold ${} expressions. Excludes selector.
	//
	// +optional
	Name string `json:"name,omitempty"`

	// namespace of the object. The default is the instance's, in the consumer's workspace and with isolated namespaces.
	// Elsewhere, a namespaced kind needs it. With a selector, empty means all namespaces.
	//
	// +optional
	Namespace string `json:"namespace,omitempty"`

	// selector picks objects by label: a label selector, or one ${} expression that gives one. Excludes name.
	//
	// +optional
	// +kubebuilder:pruning:PreserveUnknownFields
	// +kubebuilder:validation:Schemaless
	Selector runtime.RawExtension `json:"selector,omitempty"`
}

// PermissionClaim is one thing that a consumer is asked to let krop do in its workspace.
type PermissionClaim struct {
	// group of the claimed resource; empty for the core group.
	//
	// +optional
	Group string `json:"group,omitempty"`

	// resource is the plural name of the claimed resource.
	Resource string `json:"resource"`

	// identityHash tells apart two APIs of one name. Empty for built-in types.
	//
	// +optional
	IdentityHash string `json:"identityHash,omitempty"`

	// verbs that krop needs.
	//
	// +listType=set
	Verbs []string `json:"verbs"`
}

// ResourceGraphDefinitionStatus is what krop made of a blueprint.
type ResourceGraphDefinitionStatus struct {
	// exportedAPI is the name of the APIExport that consumers bind.
	//
	// +optional
	ExportedAPI string `json:"exportedAPI,omitempty"`

	// identityHash is the identity of the APIExport.
	//
	// +optional
	IdentityHash string `json:"identityHash,omitempty"`

	// revision is the number of the newest GraphRevision. New instances are composed with it.
	//
	// +optional
	Revision int64 `json:"revision,omitempty"`

	// observedSpecHash is the hash of the spec that is being served.
	//
	// +optional
	ObservedSpecHash string `json:"observedSpecHash,omitempty"`

	// pendingDataLoss has the resources that a consent to the present spec has named, until that edit is published.
	//
	// +optional
	// +listType=atomic
	PendingDataLoss []string `json:"pendingDataLoss,omitempty"`

	// observedGeneration is the generation that the conditions describe.
	//
	// +optional
	ObservedGeneration int64 `json:"observedGeneration,omitempty"`

	// permissionClaims are what a consumer is asked to accept when it binds.
	//
	// +optional
	// +listType=atomic
	PermissionClaims []PermissionClaim `json:"permissionClaims,omitempty"`

	// rollout is the progress of moving instances to the newest revision.
	//
	// +optional
	Rollout *RolloutStatus `json:"rollout,omitempty"`

	// instances is the number of instances that exist.
	//
	// +optional
	Instances int64 `json:"instances"`

	// consumers is the number of workspaces that have instances.
	//
	// +optional
	Consumers int64 `json:"consumers"`

	// notReady says which instances are not ready, and why. It is absent while all are ready.
	//
	// +optional
	NotReady *NotReadyInstances `json:"notReady,omitempty"`

	// conditions include Compiled, Published, Serving, Ready, RolledOut and InstancesHealthy. Others report on hosts, shards, roles,
	// identity and admission.
	//
	// +optional
	// +listType=map
	// +listMapKey=type
	Conditions []metav1.Condition `json:"conditions,omitempty"`
}
