package kro

import (
	"cmp"
	"slices"
	"strings"
	"sync"

	krov1alpha1 "github.com/kubernetes-sigs/kro/api/v1alpha1"
	krocrd "github.com/kubernetes-sigs/kro/pkg/graph/crd"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// definition returns the CRD of the kind: the author's spec and status, and krop's status fields. It reports what an API
// server would reject.
func (c *compilation) definition(spec, status *apiextensionsv1.JSONSchemaProps) *apiextensionsv1.CustomResourceDefinition {
	s := c.spec.Schema
	names := &krov1alpha1.Schema{AdditionalPrinterColumns: s.AdditionalPrinterColumns, ShortNames: s.ShortNames, Categories: s.Categories}
	if s.Metadata != nil {
		names.Metadata = &krov1alpha1.CRDMetadata{Labels: s.Metadata.Labels, Annotations: s.Metadata.Annotations}
	}
	scope := apiextensionsv1.NamespaceScoped
	if s.Scope == v1alpha1.ScopeCluster {
		scope = apiextensionsv1.ClusterScoped
	}
	from := krocrd.SynthesizeCRD(s.Group, s.APIVersion, s.Kind, *spec, *status, false, scope, names)
	if s.Plural != "" {
		from.Name, from.Spec.Names.Plural = s.Plural+"."+s.Group, s.Plural
	}
	if types := c.fields.unusedTypes(); types != nil {
		from.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties[unusedTypes] = *types
	}
	if name := c.fields.name; name != nil {
		from.Spec.Versions[0].Schema.OpenAPIV3Schema.Properties["metadata"] = fieldSchema{Type: "object", Properties: map[string]fieldSchema{"name": *name}}
	}
	crd := repaired(from)
	if len(s.Validations) > 0 || c.fields.taken != nil {
		ensureSpec(&crd.Spec.Versions[0])
	}
	root := crd.Spec.Versions[0].Schema.OpenAPIV3Schema
	root.Description = cmp.Or(strings.TrimSpace(s.Description), crd.Spec.Names.Kind+" is composed by krop from the blueprint "+c.name+".")
	apiextensionsv1.SetDefaults_CustomResourceDefinition(crd)
	apiextensionsv1.SetDefaults_CustomResourceDefinitionSpec(&crd.Spec)
	if c.stage != Revision {
		c.validateCRD(crd)
	}
	// krop's own fields are valid: TestTheDefinitionIsValid.
	properties := root.Properties["status"].Properties
	properties["state"] = c.stateSchema(properties["state"])
	// kubectl describe sorts fields by name, so that this short one comes before the long ones.
	properties[v1alpha1.FieldBlockedBy] = describedString("What keeps the instance from being ready, or from being gone, in short.")
	properties["conditions"] = conditionsSchema()
	properties["composition"] = compositionSchema()
	if _, declared := c.status[v1alpha1.FieldObservedGeneration]; !declared {
		properties[v1alpha1.FieldObservedGeneration] = engine.ObservedGenerationSchema()
	}
	c.acceptSavedStatus(properties)
	delete(root.Properties, unusedTypes)
	if c.stage != Revision {
		c.checkColumns(crd)
	}
	crd.Spec.Versions[0].AdditionalPrinterColumns = withBlockedBy(crd.Spec.Versions[0].AdditionalPrinterColumns)
	return crd
}

// acceptSavedStatus declares the status fields of Crossplane v1. kubectl rejects a saved claim with unknown fields, even in its status.
func (c *compilation) acceptSavedStatus(properties map[string]apiextensionsv1.JSONSchemaProps) {
	if composite := c.composite(); composite == nil || composite.Scope != v1alpha1.CompositeLegacyCluster {
		return
	}
	for _, name := range []string{"connectionDetails", "claimConditionTypes"} {
		if _, declared := properties[name]; !declared {
			properties[name] = apiextensionsv1.JSONSchemaProps{XPreserveUnknownFields: new(true), Description: "Never set. Files that were saved from Crossplane may have it."}
		}
	}
}

// withBlockedBy adds the column that says why an instance isn't ready. It comes last, since it is wide and mostly empty. An
// author can declare a column for this field elsewhere.
func withBlockedBy(columns []apiextensionsv1.CustomResourceColumnDefinition) []apiextensionsv1.CustomResourceColumnDefinition {
	const path = ".status." + v1alpha1.FieldBlockedBy
	if slices.ContainsFunc(columns, func(c apiextensionsv1.CustomResourceColumnDefinition) bool { return c.JSONPath == path }) {
		return columns
	}
	return append(slices.Clone(columns), apiextensionsv1.CustomResourceColumnDefinition{
		Name: "Blocked By", Type: "string", JSONPath: path, Description: "What keeps the object from being ready, or from being gone.",
	})
}

// unusedTypes is a property that holds the author's unused types while the definition is validated.
const unusedTypes = "types"

func describedString(description string) apiextensionsv1.JSONSchemaProps {
	return apiextensionsv1.JSONSchemaProps{Type: "string", Description: description}
}

func describedInteger(description string) apiextensionsv1.JSONSchemaProps {
	return apiextensionsv1.JSONSchemaProps{Type: "integer", Format: "int64", Description: description}
}

func enumerated[T ~string](description string, values ...T) apiextensionsv1.JSONSchemaProps {
	out := describedString(description)
	for _, value := range values {
		out.Enum = append(out.Enum, apiextensionsv1.JSON{Raw: []byte(`"` + string(value) + `"`)})
	}
	return out
}

func listOf(item apiextensionsv1.JSONSchemaProps) apiextensionsv1.JSONSchemaProps {
	return apiextensionsv1.JSONSchemaProps{Type: "array", Items: &apiextensionsv1.JSONSchemaPropsOrArray{Schema: &item}}
}

// conditionsSchema is shared by all kinds: don't change what it refers to.
var conditionsSchema = sync.OnceValue(func() apiextensionsv1.JSONSchemaProps {
	time := describedString("When status last changed.")
	time.Format = "date-time"
	list := listOf(apiextensionsv1.JSONSchemaProps{
		Type:     "object",
		Required: []string{"type", "status"},
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"type":               describedString("What the condition is about."),
			"status":             enumerated("Whether it holds.", "True", "False", "Unknown"),
			"reason":             describedString("Why, in one word."),
			"message":            describedString("Why, in a sentence."),
			"lastTransitionTime": time,
			"observedGeneration": describedInteger("The generation of the instance that the condition speaks of."),
		},
	})
	list.Description = "krop's conditions, such as Ready, Progressing and Synced, and the blueprint's."
	list.XListType = ptr.To("map")
	list.XListMapKeys = []string{"type"}
	return list
})

// compositionSchema describes v1alpha1.Composition. TestCompositionSchemaHasAllFields compares them. It is shared by all kinds: don't
// change what it refers to.
var compositionSchema = sync.OnceValue(func() apiextensionsv1.JSONSchemaProps {
	dependsOn := listOf(apiextensionsv1.JSONSchemaProps{Type: "string"})
	dependsOn.Description = "What the child reads of other resources of the blueprint, such as db.status.endpoint."
	dependsOn.XListType = ptr.To("atomic")
	resources := listOf(apiextensionsv1.JSONSchemaProps{
		Type:     "object",
		Required: []string{"id", "target", "apiVersion", "kind", "state"},
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"workloads":  installedWorkloadsSchema(),
			"id":         describedString("The resource's id in the blueprint."),
			"target":     enumerated("The plane that the child is on.", v1alpha1.TargetConsumer, v1alpha1.TargetProvider, v1alpha1.TargetHost),
			"apiVersion": describedString("The child's apiVersion."),
			"kind":       describedString("The child's kind."),
			"resource":   describedString("The child's plural resource name."),
			"namespace":  describedString("The child's namespace."),
			"name":       describedString("The child's name; absent while it isn't known."),
			"key":        describedString("The key under which the pipeline has returned the child."),
			"uid":        describedString("The child's uid; absent until it has been written."),
			"state": enumerated("How the child is.", v1alpha1.StatePending, v1alpha1.StateApplied, v1alpha1.StateReady, v1alpha1.StateUnhealthy, v1alpha1.StateIgnored,
				v1alpha1.StateUnverified, v1alpha1.StateFailed, v1alpha1.StateDeleting, v1alpha1.StateOrphaned),
			"waitingFor":     describedString("The resource and field that a pending child waits for."),
			"reason":         describedString("Why the child is in this state, for programs, such as NameTaken or QuotaExceeded."),
			"details":        rowDetailsSchema(),
			"message":        describedString("Why the child is in this state."),
			"deletionPolicy": enumerated("What happens to the child when it is no longer wanted.", v1alpha1.DeletionDelete, v1alpha1.DeletionOrphan, v1alpha1.DeletionRetain),
			"holdsData":      describedString("Whether the child holds data: true, false, or assumed for kinds from an APIExport."),
			"dataBasis":      describedString("What holdsData rests on: Declared, Detected or Presumed."),
			"lostUID":        describedString("The uid of an earlier child with data that was lost, until a user acknowledges that."),
			"occupied":       {Type: "boolean", Description: "Whether the child contains something that another instance keeps."},
			"nested":         {Type: "boolean", Description: "Whether the child is itself an instance of a blueprint."},
			"cause":          describedString("Why the instance no longer wants the child."),
			"requestedNames": describedString("A hash of the outside names that somebody has asked to give the child, until it is written."),
			"requestedHash":  describedString("The hash of an update that may delete data and that somebody has asked for, until it is written."),
			"runHash":        describedString("The hash of the template that a child with updatePolicy RunOnce was last created from."),
			"runResult":      describedString("How that child has ended, as JSON."),
			"creation":       describedString("Differs each time that krop creates a child in the consumer's workspace."),
			"borrowed":       {Type: "boolean", Description: "Whether the child was adopted on the shared host without its consent, so that it is released instead of deleted."},
			"holdsReleased":  {Type: "boolean", Description: "Whether the child is kept for an earlier child in it."},
			"wave":           describedLevel("The dependency level of the child; deletion goes from the highest to 0."),
			"dependsOn":      dependsOn,
			"volumes":        volumeClaimsSchema(),
		},
	})
	resources.Description = "One row per child, and one for each resource of the blueprint that has none."
	resources.XListType = ptr.To("atomic")
	former := resources
	former.Description = "The children there, as the inventory had them."
	references := listOf(composedReferenceSchema(dependsOn))
	references.Description = "One row for each resource of the blueprint that is only read."
	references.XListType = ptr.To("atomic")
	return apiextensionsv1.JSONSchemaProps{
		Type:        "object",
		Description: "What the instance is made of.",
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"graphRevision":      describedInteger("The revision of the blueprint that the children were last planned with: a GraphRevision's spec.revision."),
			"observedGeneration": describedInteger("The generation of the instance that the children were last planned for."),
			"host":               describedString("The provider's Host that has the children with target host; absent for the administrator's host."),
			"counter":            describedInteger("Grows with each change of spec, revision, protection or data policy, and with each pause. A child with a higher one shows a restore."),
			"hold":               describedString("Set while krop changes no child, since some are newer than the instance. The value for the annotation confirm-restore."),
			"namespaceUID":       describedString("The uid of the namespace that the instance belongs to."),
			"beforeDeletion": {
				Type: "object", Description: "How far the resources with beforeDeletion are; absent if the revision has none.", Required: []string{"phase"},
				Properties: map[string]apiextensionsv1.JSONSchemaProps{
					"phase":     describedString("Pending, Running, Succeeded, Skipped or Failed."),
					"startedAt": {Type: "string", Format: "date-time", Description: "When their timeouts began."},
					"message":   describedString("What has failed."),
				},
			},
			"statusWaitingFor": describedString("The resource and field that the status of a ready instance waits for."),
			"state":            describedString("IN_PROGRESS, ACTIVE, DELETING or ERROR. Only set if the blueprint declares status.state."),
			"composite": {
				Type: "object", Description: "What the instance has taken over: a composite of Crossplane, or an object of api-syncagent.", Required: []string{"name"},
				Properties: map[string]apiextensionsv1.JSONSchemaProps{
					"name":           describedString("Its name."),
					"namespace":      describedString("Its namespace, if it is namespaced."),
					"uid":            describedString("Its uid."),
					"root":           describedString("The name of the outermost composite."),
					"claimName":      describedString("The name of that composite's claim."),
					"claimNamespace": describedString("The namespace of that claim."),
					"children": {
						Type: "object", Description: "The names that the children of templates keep on the host, by the first id of their resources.",
						AdditionalProperties: &apiextensionsv1.JSONSchemaPropsOrBool{Allows: true, Schema: &apiextensionsv1.JSONSchemaProps{Type: "string"}},
					},
				},
			},
			"move": {
				Type: "object", Description: "Set until the instance has left its previous host.",
				Properties: map[string]apiextensionsv1.JSONSchemaProps{
					"from":      describedString("That Host; absent for the administrator's host."),
					"back":      {Type: "boolean", Description: "Whether this move undoes one that has not finished."},
					"resources": former,
				},
			},
			"previous": {
				Type: "object", Description: "What the instance was before it got this revision.", Required: []string{"revision"},
				Properties: map[string]apiextensionsv1.JSONSchemaProps{
					"revision": describedInteger("The revision that it had."),
					"ready":    {Type: "boolean", Description: "Whether it was ready."},
					"refusals": describedLevel("How many children had a spec that their operator refused."),
					"until":    {Type: "string", Format: "date-time", Description: "When the rollout has moved it."},
					"stability": {
						Type: "object", Description: "Whether it stays ready. Set if this revision has changed a workload or a custom resource.",
						Properties: map[string]apiextensionsv1.JSONSchemaProps{
							"ready":              {Type: "boolean", Description: "Whether it is ready, and its workloads have finished their own rollouts."},
							"lastTransitionTime": {Type: "string", Format: "date-time", Description: "When ready last changed."},
							"readySeconds":       describedLevel("How long it is confirmed to have stayed ready since then."),
							"relapses":           describedLevel("How often a child has stopped being ready, up to 2."),
							"refused":            describedString("The id of a resource whose operator refuses the new spec."),
							"rollingOut":         describedString("The id of a resource whose workload has not finished its own rollout."),
						},
					},
				},
			},
			"pendingRevision": {Type: "integer", Format: "int64", Description: "Set while krop writes the children for another revision."},
			"workloadChanged": {Type: "boolean", Description: "Set while krop writes a workload or a custom resource for a new revision."},
			"rejected": {
				Type: "object", Description: "A revision that the instance could not get.", Required: []string{"revision", "message"},
				Properties: map[string]apiextensionsv1.JSONSchemaProps{
					"revision":  describedInteger("The revision that was rejected."),
					"message":   describedString("Why it was rejected."),
					"local":     {Type: "boolean", Description: "Whether only something in the instance's workspace is in the way, such as a quota or an existing object."},
					"temporary": {Type: "boolean", Description: "Whether the reason may go away, so that krop tries again."},
				},
			},
			"resources":  resources,
			"references": references,
		},
	}
})

// composedReferenceSchema describes v1alpha1.ComposedReference.
func composedReferenceSchema(dependsOn apiextensionsv1.JSONSchemaProps) apiextensionsv1.JSONSchemaProps {
	found := describedLevel("How many objects a selector has picked in the consumer's workspace.")
	return apiextensionsv1.JSONSchemaProps{
		Type:     "object",
		Required: []string{"id", "target", "apiVersion", "kind", "state"},
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"id":         describedString("The resource's id in the blueprint."),
			"target":     enumerated("The plane that is read.", v1alpha1.TargetConsumer, v1alpha1.TargetProvider, v1alpha1.TargetHost),
			"apiVersion": describedString("The apiVersion of what is read."),
			"kind":       describedString("The kind of what is read."),
			"resource":   describedString("The plural resource name of what is read."),
			"namespace":  describedString("The object's namespace, if it is in the consumer's workspace."),
			"name":       describedString("The object's name, if it is in the consumer's workspace; absent with a selector."),
			"uid":        describedString("The object's uid; absent if it doesn't exist."),
			"found":      found,
			"state": enumerated("How the object is: Pending if it doesn't exist.", v1alpha1.StatePending, v1alpha1.StateApplied, v1alpha1.StateReady,
				v1alpha1.StateIgnored, v1alpha1.StateFailed),
			"waitingFor": describedString("The resource and field that a pending reference waits for."),
			"reason":     describedString("Why the reference is in this state, for programs, such as ReferenceMissing."),
			"details":    rowDetailsSchema(),
			"message":    describedString("Why the reference is in this state."),
			"dependsOn":  dependsOn,
		},
	}
}

// installedWorkloadsSchema describes a list of v1alpha1.InstalledWorkload.
func installedWorkloadsSchema() apiextensionsv1.JSONSchemaProps {
	list := listOf(apiextensionsv1.JSONSchemaProps{
		Type: "object", Required: []string{"kind", "name", "state"},
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"kind":  describedString("The workload's kind."),
			"name":  describedString("The workload's name."),
			"state": describedString("Ready, Applied or Unhealthy."),
		},
	})
	list.Description, list.XListType = "What the child has installed, if it is a release such as a HelmRelease. At most 16 are listed.", ptr.To("atomic")
	return list
}

// volumeClaimsSchema describes a list of v1alpha1.VolumeClaim.
func volumeClaimsSchema() apiextensionsv1.JSONSchemaProps {
	list := listOf(apiextensionsv1.JSONSchemaProps{
		Type: "object", Required: []string{"namespace", "name", "uid"},
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"namespace": describedString("The claim's namespace."),
			"name":      describedString("The claim's name."),
			"uid":       describedString("The claim's uid."),
		},
	})
	list.Description, list.XListType = "The volume claims of the child's StatefulSets, to notice a lost one. At most 16 are listed.", ptr.To("atomic")
	return list
}

// rowDetailsSchema describes v1alpha1.RowDetails.
func rowDetailsSchema() apiextensionsv1.JSONSchemaProps {
	fields := listOf(apiextensionsv1.JSONSchemaProps{Type: "string"})
	fields.Description, fields.XListType = "The fields of the instance that the expression reads.", ptr.To("atomic")
	return apiextensionsv1.JSONSchemaProps{
		Type: "object", Description: "The values that the message names, for programs.",
		Properties: map[string]apiextensionsv1.JSONSchemaProps{
			"expression":   describedString("The expression that has failed."),
			"fields":       fields,
			"claim":        describedString("The resource whose permission claim is not accepted."),
			"conflict":     describedString("What has taken the name: Exists, Hidden, Releasable or Reserved."),
			"cause":        describedString("What is wrong with a Pod of the child, in words from a fixed list."),
			"hasLogs":      {Type: "boolean", Description: "The resource exposes logs, and they may say more about the cause."},
			"logReference": describedString("Finds the server's answer in krop's log."),
		},
	}
}

func describedLevel(description string) apiextensionsv1.JSONSchemaProps {
	out := describedInteger(description)
	out.Format = "int32"
	return out
}
