package v1alpha1

// Marks on every child, on every plane. Ownership is the pair of consumer cluster and instance UID
// together with the child's recorded UID; a label alone never justifies a write or a delete.
const (
	// LabelInstanceUID holds the UID of the instance that a child belongs to.
	LabelInstanceUID = "krop.opendefense.cloud/instance-uid"
	// LabelConsumerCluster holds the logical cluster of that instance.
	LabelConsumerCluster = "krop.opendefense.cloud/consumer-cluster"
	// LabelBlueprint holds the name of the blueprint, hashed if it is longer than a label may be.
	LabelBlueprint = "krop.opendefense.cloud/blueprint"
	// LabelNode holds the id of the child's node in the blueprint.
	LabelNode = "krop.opendefense.cloud/node"
	// LabelProviderCluster holds the logical cluster of the blueprint's workspace. It tells apart, on a host
	// that providers or several krops share, whose blueprint of a name a child is of.
	LabelProviderCluster = "krop.opendefense.cloud/provider-cluster"
	// LabelInstallation holds, on children on a host, which krop has written them: several may share a host, and
	// clusters of different kcps may have one name.
	LabelInstallation = "krop.opendefense.cloud/installation"
)

const (
	// AnnotationConsumerCluster is what CEL sees of the consumer's logical cluster, under
	// schema.metadata.annotations. It is stamped on a copy that is never stored.
	AnnotationConsumerCluster = "krop.opendefense.cloud/consumer-cluster"
	// AnnotationDesiredHash, on a child, is the hash of the object that was last applied. While it
	// equals the hash of what is wanted, and what is wanted is still there, nothing has to be written.
	AnnotationDesiredHash = "krop.opendefense.cloud/desired-hash"
	// AnnotationReleasedBy, on an object that was a child and was left behind, is the InstanceKey of its instance. The
	// next instance of that key adopts it.
	AnnotationReleasedBy = "krop.opendefense.cloud/released-by"
	// AnnotationDepth, on a child of a nested instance, says how deep it is nested. Children of other instances
	// are at depth 1, and don't say so.
	AnnotationDepth = "krop.opendefense.cloud/depth"
	// AnnotationForceDelete, on a blueprint, lets it be deleted while instances exist. On an instance, krop sets it if that goes with its
	// blueprint or its consumer's binding, and therefore doesn't wait for users that stay. See also fate.GoWithData.
	AnnotationForceDelete = "krop.opendefense.cloud/force-delete"
	// AnnotationAllowBreaking, on a blueprint, lets an edit of its schema pass that breaks what consumers have. It is
	// kro's, so that blueprints that have it mean the same here.
	AnnotationAllowBreaking = "kro.run/allow-breaking-changes"
	// AnnotationOrphanChildren, on an instance that is being deleted, says that its children in the consumer's
	// workspace are to stay. krop sets it where a deletion asks for propagationPolicy Orphan; clients can't.
	AnnotationOrphanChildren = "krop.opendefense.cloud/orphan-children"
	// AnnotationCluster is kcp's annotation that every served object carries.
	AnnotationCluster = "kcp.io/cluster"
	// LabelPrefixClaims starts kcp's labels by which exports see the objects that they claim. Only kcp and krop set them.
	LabelPrefixClaims = "claimed.internal.apis.kcp.io/"
)

const (
	// Finalizer holds an instance until its children are gone, and a blueprint until it is unpublished.
	Finalizer = "krop.opendefense.cloud/composition"
	// Prefix starts every label, annotation and finalizer of krop's. Clients can't set them.
	Prefix = "krop.opendefense.cloud/"
	// FieldManagerPrefix and an instance's UID make up the field manager that its children are applied with.
	FieldManagerPrefix = "krop-"
)

// Condition types of an instance. They are reserved: an author's conditions of these types are refused.
const (
	// ConditionReady is true when every child that is wanted is ready, and none has lost its data or is a stale copy.
	ConditionReady = "Ready"
	// ConditionProgressing is true while something is still to be done or awaited.
	ConditionProgressing = "Progressing"
	// ConditionSynced is true when every child that can be written is as wanted.
	ConditionSynced = "Synced"
)

// Condition types of a blueprint; it also has ConditionReady.
const (
	// ConditionCompiled is true when the spec compiles.
	ConditionCompiled = "Compiled"
	// ConditionPublished is true when the APIExport offers it.
	ConditionPublished = "Published"
	// ConditionServing is true when kcp was seen to route the kind to krop, and unknown before the first binding.
	ConditionServing = "Serving"
	// ConditionInstancesHealthy is false while instances of the blueprint have failed. Its message has one of them.
	ConditionInstancesHealthy = "InstancesHealthy"
	// ConditionRolledOut is true when all instances that can have the newest revision have it, and false when the rollout has
	// stopped.
	ConditionRolledOut = "RolledOut"
	// ConditionRolesCreated is false while krop can't create the ClusterRoles of the API. Otherwise, there is no such condition.
	ConditionRolesCreated = "RolesCreated"
)

// Reasons of conditions.
const (
	ReasonAllReady      = "AllReady"
	ReasonPending       = "Pending"
	ReasonNotReady      = "NotReady"
	ReasonFailed        = "Failed"
	ReasonComplete      = "Complete"
	ReasonDeleting      = "Deleting"
	ReasonCompiled      = "Compiled"
	ReasonCompileFailed = "CompileFailed"
	ReasonCycle         = "Cycle"
	ReasonPublished     = "Published"
	ReasonPublishFailed = "PublishFailed"
	ReasonServing       = "Serving"
	ReasonNoBinding     = "NoBinding"
	ReasonNotRouted     = "NotRouted"
	ReasonRolesMissing  = "RolesMissing"
	// ReasonClaimNotAccepted says that an instance keeps its revision until the consumer has accepted a claim.
	ReasonClaimNotAccepted = "ClaimNotAccepted"
	// ReasonRevisionRejected says that an instance keeps its revision, since its children can't be as another one says.
	ReasonRevisionRejected = "RevisionRejected"
	// ReasonRolloutProgressing, ReasonRolloutPaused and ReasonRolloutStopped are a rollout's states.
	ReasonRolloutProgressing = "RolloutProgressing"
	ReasonRolloutPaused      = "RolloutPaused"
	ReasonRolloutStopped     = "RolloutStopped"
)

// Reasons of events. Those of conditions are used for events, too.
const (
	// ReasonChildFailed says that a child could not be written or deleted.
	ReasonChildFailed = "ChildFailed"
	// ReasonChangeReverted says that krop has reverted what somebody else had changed in a child.
	ReasonChangeReverted = "ChangeReverted"
	// ReasonRecreated says that krop has created a deleted child again. ConditionReady has it if that has lost data.
	ReasonRecreated = "Recreated"
	// ReasonAdopted says that an object that existed before has become a child.
	ReasonAdopted = "Adopted"
	// ReasonDeletionBlocked says that finalizers keep a child from being deleted.
	ReasonDeletionBlocked = "DeletionBlocked"
	// ReasonSessionOpened says that a user has run a command in a Pod of the instance, or connected to a port of it.
	ReasonSessionOpened = "SessionOpened"
	// ReasonRunRequested says that a user has started a CronJob of the instance, or asked to repeat a Job.
	ReasonRunRequested = "RunRequested"
)
