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
