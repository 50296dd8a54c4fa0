package reasons

import "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"

var (
	byState     = Advice{Action: ByState}
	inMessage   = Advice{Action: InMessage}
	waitAMoment = Advice{Text: "krop is working on it. Wait a moment."}
)

var table = map[string]Entry{
	// The ordinary course.
	v1alpha1.ReasonAllReady:       {Phrase: "all children are ready", Advice: inMessage},
	v1alpha1.ReasonComplete:       {Phrase: "nothing is left to do", Advice: inMessage},
	v1alpha1.ReasonPending:        {Phrase: "waits for a value", Advice: byState},
	v1alpha1.ReasonNotReady:       {Phrase: "not ready", Advice: byState},
	v1alpha1.ReasonReadyWhenFalse: {Phrase: "a readyWhen does not hold", Advice: byState},
	v1alpha1.ReasonNotChecked:     {Phrase: "not checked", Advice: byState},
	v1alpha1.ReasonScaledToZero:   {Phrase: "scaled to zero", Advice: byState},
	v1alpha1.ReasonFailed:         {Phrase: "failed", Advice: byState},
	v1alpha1.ReasonNotWritten:     {Phrase: "not written yet", Class: Passing, Advice: waitAMoment},

	// Objects that are read.
	v1alpha1.ReasonReferenceMissing: {
		Phrase: "does not exist",
		Advice: Advice{"Create this object, or correct the field of the instance that names it.", CreateReference}, Elsewhere: byState,
	},
	v1alpha1.ReasonReadFailed: {Phrase: "can't be read", Class: Specific, Advice: byState},

	// Children that can't be written.
	v1alpha1.ReasonClaimNotAccepted: {Phrase: "needs a permission claim", Class: Obstacle, Advice: Advice{Action: AcceptClaim}},
	v1alpha1.ReasonNameTaken:        {Phrase: "name is taken", Class: Obstacle, Advice: Advice{Action: ResolveConflict}},
	v1alpha1.ReasonExpressionFailed: {Phrase: "an expression fails", Class: Obstacle, Advice: Advice{Action: TraceValue}},
	v1alpha1.ReasonChildRejected:    {Phrase: "rejected", Class: Obstacle, Advice: byState},
	v1alpha1.ReasonDataNameChanged:  {Phrase: "would name other data", Class: Obstacle, Advice: byState},
	v1alpha1.ReasonFieldConflict: {
		Phrase: "another manager's field is in the way", Class: Obstacle,
		Advice:    Advice{"Undo the change of the field that the message names, or tell the provider. krop tries again by itself:", EditObject},
		Elsewhere: Advice{Text: "Send this message to the provider, who can undo the change of that field. krop then tries again by itself."},
	},
	v1alpha1.ReasonQuotaExceeded: {
		Phrase: "quota exceeded", Class: Obstacle,
		Advice:    Advice{"Delete objects that nobody needs, or ask for a larger quota:", DescribeQuotas},
		Elsewhere: Advice{Text: "Ask the provider for more room in this quota."},
	},
	v1alpha1.ReasonNestedBlocked: {
		Phrase: "another object is in the way", Class: Obstacle,
		Advice: Advice{Text: "Another object is in the way of this nested instance. Change what the message names, and krop tries again by itself."},
	},
	v1alpha1.ReasonClaimNotSynced: {
		Phrase: "kcp hides it for now", Class: Specific,
		Advice: Advice{Text: "Keep the object: kcp hides it from krop for now. krop tries again by itself. If it stays so, tell the provider."},
	},
	v1alpha1.ReasonPermissionMissing: {Phrase: "krop lacks a right", Class: Specific, Advice: Advice{Action: AskForRight}},
	v1alpha1.ReasonPlaneUnavailable:  {Phrase: "can't be reached", Class: Specific, Advice: Advice{Action: AwaitPlane}},
	v1alpha1.ReasonNamespaceClosed: {
		Phrase: "namespace on the host is closed", Class: Specific,
		Advice: Advice{Text: "Pass the message on to the provider. The host's administrator has to open the namespace, and krop then tries again by itself."},
	},
	v1alpha1.ReasonKindNotServed: {
		Phrase: "kind is not served", Class: Specific,
		Advice:    Advice{"krop tries again by itself. If it stays so, bind the API that has this kind. The provider knows its name.", BindKind},
		Elsewhere: Advice{Action: AwaitPlane},
	},
	v1alpha1.ReasonHostGivenUp: {
		Phrase: "host was given up", Class: Specific,
		Advice: Advice{Text: "This host will not come back. Delete the instance, and create another on a host that the provider offers."},
	},

	// Composites and pipelines.
	v1alpha1.ReasonNotSynced: {Phrase: "not synced", Class: Obstacle, Advice: Advice{Action: ShowSyncError}},
	v1alpha1.ReasonNotValidYet: {
		Phrase: "not valid yet", Class: Passing,
		Advice: Advice{"krop writes it when another child has given the value. If your instance should give it, add it:", EditInstance},
	},
	v1alpha1.ReasonKeptForPipeline: {Phrase: "kept for the pipeline", Class: Specific, Advice: byState},
	v1alpha1.ReasonFunctionUnavailable: {
		Phrase: "a function is unavailable", Class: Pipeline,
		Advice: Advice{Text: "The children stay as they are, and krop tries again by itself. If it stays so, tell the provider."},
	},
	v1alpha1.ReasonPipelineFailed: {
		Phrase: "the pipeline has failed", Class: Pipeline,
		Advice: Advice{"The children stay as they are. Send this message to the provider, unless it names a value that you can correct:", EditInstance},
	},

	// Pods. The reader can't see which fields the blueprint passes on to them.
	v1alpha1.ReasonUnschedulable: {
		Phrase: "unschedulable", Class: PodFault, Advice: Advice{"The host may lack a node for now. If that lasts, and your instance sets a size or a placement, choose one that fits.", RepairPod},
	},
	v1alpha1.ReasonImageNotPulled: {
		Phrase: "image not pulled", Class: PodFault, Advice: Advice{"If your instance names an image or a version, check it.", RepairPod},
	},
	v1alpha1.ReasonOutOfMemory: {
		Phrase: "out of memory", Class: PodFault, Advice: Advice{"If your instance sets a size, choose one with more memory.", RepairPod},
	},
	v1alpha1.ReasonPodsRejected: {
		Phrase: "pods rejected", Class: PodFault, Advice: Advice{"If your instance sets a size or a number of replicas, ask for less. If a name is too long, choose a shorter one.", RepairPod},
	},
	v1alpha1.ReasonCrashing: {
		Phrase: "crashing", Class: PodFault, Advice: Advice{"If a value of your instance is the cause, correct it.", RepairPod},
	},
	v1alpha1.ReasonContainerNotCreated: {
		Phrase: "container not created", Class: PodFault, Advice: Advice{"If a value of your instance is the cause, correct it.", RepairPod},
	},
	v1alpha1.ReasonPodWaiting: {
		Phrase: "a Pod waits", Advice: Advice{"The Pod may only be slow. If it stays so, check the values of your instance.", RepairPod},
	},

	// Deletions.
	v1alpha1.ReasonKeptForWorkloads: {Phrase: "kept for running Pods", Class: Specific, Advice: inMessage},
	v1alpha1.ReasonDeleting:         {Phrase: "is being deleted", Class: Passing, Advice: waitAMoment},
	v1alpha1.ReasonWaitsForFinalizers: {
		Phrase: "waits for finalizers", Class: Specific,
		Advice: Advice{
			"A controller removes its finalizer when it has cleaned up. If that controller no longer exists, remove the finalizer yourself:", EditObject,
		},
		Elsewhere: Advice{Text: "A controller removes its finalizer when it has cleaned up. If it takes too long, tell the provider the name of the object."},
	},
	v1alpha1.ReasonDataBeingDeleted: {
		Phrase: "its data is being deleted", Class: Obstacle,
		Advice: Advice{"A deletion can't be undone, so save the data now if you need it. " +
			"If the finalizer's controller no longer exists, remove the finalizer afterwards:", EditObject},
		Elsewhere: Advice{Text: "A deletion can't be undone, so save the data now if you need it. " +
			"Send this message to the provider, who can save it too, and then let the deletion finish."},
	},
	v1alpha1.ReasonWaitsForContents: {
		Phrase: "waits for what it contains", Class: Specific,
		Advice: Advice{Text: "What it contains is deleted first, and may run a last step, such as a backup. " +
			"Leave its finalizers as they are. A workspace with maintained bindings also stays while APIExports keep changing. If it takes too long, tell the provider the name of the object."},
	},
	v1alpha1.ReasonBeforeDeletionRunning: {
		Phrase: "waits for a last step", Class: Specific,
		Advice: Advice{Text: "The provider's blueprint runs this first, such as a last backup. " +
			"If it fails or times out, the deletion finishes, and the data stays with the provider."},
	},
	v1alpha1.ReasonBeforeDeletionFailed: {Phrase: "the data stays, since a last step has failed", Advice: inMessage, Notice: v1alpha1.ConditionProgressing},

	// The consumer's workspace, and Namespaces in it.
	v1alpha1.ReasonRecreationDelayed: {
		Phrase: "is created again later", Class: Specific,
		Advice: Advice{Text: "Wait until the time in the message, or end the wait: run krop bind again, with --accept=logicalclusters."},
	},
	v1alpha1.ReasonWorkspaceDeleting: {Phrase: "the workspace is being deleted", Class: Specific, Advice: inMessage},
	v1alpha1.ReasonWorkspaceUnreadable: {
		Phrase: "the workspace can't be read", Class: Specific,
		Advice: Advice{Text: "krop tries again by itself. If it stays so, check that the binding accepts the claim on logicalclusters for all objects."},
	},
	v1alpha1.ReasonNamespaceTerminating: {
		Phrase: "its namespace is being deleted", Class: Specific,
		Advice: Advice{Text: "krop creates it again when the namespace is gone. If that takes long, the namespace's conditions say what holds it."},
	},
	v1alpha1.ReasonNamespaceReplaced: {Phrase: "somebody else has created it again", Advice: inMessage},

	// Instances that krop leaves as they are.
	v1alpha1.ReasonPaused: {Phrase: "paused", Advice: Advice{Action: Resume}},
	v1alpha1.ReasonHeld:   {Phrase: "held, since it is older than its children", Advice: Advice{Action: ConfirmRestore}},
	v1alpha1.ReasonOrphaned: {
		Phrase: "orphaned",
		Advice: Advice{Text: "The instance continues with its children when what is missing is back. The provider sees in krop orphans how long it is kept."},
	},
	v1alpha1.ReasonRevisionRejected: {Phrase: "keeps an earlier revision", Advice: inMessage},

	// Conditions that a ready instance can have too.
	v1alpha1.ReasonChangeReverted:   {Phrase: "a change was reverted", Advice: inMessage},
	v1alpha1.ReasonChangesTooOften:  {Phrase: "an object keeps changing", Advice: inMessage},
	v1alpha1.ReasonRecreated:        {Phrase: "data was lost", Advice: inMessage, Notice: v1alpha1.ConditionDataRecreated, ProvidersSee: true},
	v1alpha1.ReasonSameExternalName: {Phrase: "shares an external object", Advice: inMessage, Notice: v1alpha1.ConditionExternalShared},
	v1alpha1.ReasonSameSecretName:   {Phrase: "shares a Secret", Advice: inMessage, Notice: v1alpha1.ConditionSecretShared},
	v1alpha1.ReasonNotInRevision:    {Phrase: "fields are ignored", Advice: inMessage, Notice: v1alpha1.ConditionFieldsIgnored},
	v1alpha1.ReasonNamedObjectMissing: {
		Phrase: "a named object is missing", Notice: v1alpha1.ConditionChildrenWithheld, ProvidersSee: true,
		Advice: Advice{Text: "Create the object, or correct its name in the spec."},
	},
	v1alpha1.ReasonRunFailed: {
		Phrase: "a scheduled run has failed", Notice: v1alpha1.ConditionRunsFailing, ProvidersSee: true,
		Advice: Advice{Text: "If a value of your instance is the cause, correct it. Otherwise send this message to the provider."},
	},
	v1alpha1.ReasonResizing: {Phrase: "volumes are growing", Advice: inMessage, Notice: v1alpha1.ConditionVolumesResizing},
	v1alpha1.ReasonResizeSuperseded: {
		Phrase: "volumes are growing to an earlier size", Advice: inMessage, Notice: v1alpha1.ConditionVolumesResizing, ProvidersSee: true,
	},
	v1alpha1.ReasonResizeFailed: {
		Phrase: "volumes can't grow", Notice: v1alpha1.ConditionVolumesResizing, ProvidersSee: true,
		Advice: Advice{Text: "The volumes keep their size and their data. If you have chosen the size and no volume has it yet, choose a smaller one. Otherwise send this message to the provider."},
	},
	v1alpha1.ReasonOverBudget: {
		Phrase: "the status is outdated", Notice: v1alpha1.ConditionStatusOutdated, ProvidersSee: true,
		Advice: Advice{Text: "Delete or shrink some objects, or ask krop's administrator for more memory."},
	},
}
