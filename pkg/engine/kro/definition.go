package kro

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/utils/ptr"
)

// anything is the schema of a field that may have any value.
func anything() apiextensionsv1.JSONSchemaProps {
	return apiextensionsv1.JSONSchemaProps{Type: "object", XPreserveUnknownFields: ptr.To(true)}
}

// maxRounds is how often a definition is validated at most. There are fewer kinds of errors that hide others.
const maxRounds = 6

// validateCRD reports all errors that an API server would find. Validation stops early: structural errors hide those of
// defaults, and these hide those of rules. So it removes what has errors and validates the rest again.
func (c *compilation) validateCRD(crd *apiextensionsv1.CustomResourceDefinition) {
	internal := &apiextensions.CustomResourceDefinition{}
	if err := apiextensionsv1.Convert_v1_CustomResourceDefinition_To_apiextensions_CustomResourceDefinition(crd, internal, nil); err != nil {
		c.reject(field.Invalid(field.NewPath("spec", "schema"), field.OmitValueType{}, err.Error()))
		return
	}
	internal.Status.StoredVersions = []string{crd.Spec.Versions[0].Name}
	for round := range maxRounds {
		again := false
		errs := validation.ValidateCustomResourceDefinition(context.Background(), internal)
		if round == 0 && len(errs) > 0 {
			internal = internal.DeepCopy() // it shares parts with crd
		}
		for _, err := range errs {
			at, _ := placeOf(err.Field)
			rule, removed := withoutError(rootSchema(internal), at)
			again = again || removed
			c.rejectDefinition(err, rule)
		}
		if !again {
			return
		}
	}
}

// rootSchema returns the schema, which conversion moves if there is only one version.
func rootSchema(crd *apiextensions.CustomResourceDefinition) *apiextensions.JSONSchemaProps {
	if crd.Spec.Validation != nil {
		return crd.Spec.Validation.OpenAPIV3Schema
	}
	return crd.Spec.Versions[0].Schema.OpenAPIV3Schema
}

// withoutError removes what an error is about from a schema. It returns the rule if that is one.
func withoutError(schema *apiextensions.JSONSchemaProps, at place) (rule string, removed bool) {
	if len(at.steps) == 0 {
		return takeOut(schema, at.rest)
	}
	name, below := at.steps[0], place{at.steps[1:], at.rest}
	switch {
	case name != "":
		if property, found := schema.Properties[name]; found {
			rule, removed = withoutError(&property, below)
			schema.Properties[name] = property
		}
		return rule, removed
	case schema.Items != nil && schema.Items.Schema != nil:
		return withoutError(schema.Items.Schema, below)
	case schema.AdditionalProperties != nil && schema.AdditionalProperties.Schema != nil:
		return withoutError(schema.AdditionalProperties.Schema, below)
	default:
		return takeOut(schema, at.rest)
	}
}

func takeOut(schema *apiextensions.JSONSchemaProps, what string) (rule string, removed bool) {
	const always = "true"
	var index int
	switch {
	case schema.Properties["apiVersion"].Type != "" && schema.Properties["spec"].Type != "":
		return "", false // the root itself
	case strings.HasPrefix(what, ".default"):
		removed = schema.Default != nil
		schema.Default = nil
		return "", removed
	case scanned(what, ".x-kubernetes-validations[%d]", &index) && index < len(schema.XValidations):
		// The rule is replaced and not deleted, since errors refer to others by index.
		rule = schema.XValidations[index].Rule
		schema.XValidations[index] = apiextensions.ValidationRule{Rule: always}
		return rule, rule != always
	case schema.XPreserveUnknownFields != nil:
		return "", false
	default:
		*schema = apiextensions.JSONSchemaProps{Type: "object", XPreserveUnknownFields: ptr.To(true)}
		return "", true
	}
}

func scanned(text, format string, into *int) bool {
	n, err := fmt.Sscanf(text, format, into)
	return n == 1 && (err == nil || strings.HasPrefix(err.Error(), "input does not match"))
}

// rejectDefinition reports an error of the definition at the blueprint's field that causes it.
func (c *compilation) rejectDefinition(err *field.Error, rule string) {
	path := c.fields.origin(err.Field)
	if c.spec.Schema.Plural != "" && (err.Field == "spec.names.plural" || err.Field == "metadata.name") {
		path = "spec.schema.plural"
	}
	if c.isHeader(path) && slices.ContainsFunc(c.errs, func(known *field.Error) bool { return known.Field == path }) {
		return
	}
	rejected := &field.Error{Type: err.Type, Field: path, BadValue: shownValue(err.BadValue), Detail: inWords(err.Detail)}
	if rejected.Type == field.ErrorTypeInternal {
		rejected.Type, rejected.BadValue = field.ErrorTypeInvalid, field.OmitValueType{}
	}
	if rule != "" {
		rejected.Field, _, _ = strings.Cut(rejected.Field, ".x-kubernetes-validations")
		rejected.Type, rejected.BadValue, rejected.Detail = field.ErrorTypeInvalid, rule, "validation: "+rejected.Detail
	}
	if strings.Contains(err.Field, defaultValue) && !strings.Contains(path, defaultValue) {
		rejected.Detail = "invalid by default: " + rejected.Detail // one that the author has not written at this field
	}
	c.reject(rejected)
}

// isHeader reports whether the field was already checked by checkSchema or admit.
func (c *compilation) isHeader(path string) bool {
	return slices.Contains([]string{"spec.schema.kind", "spec.schema.plural", "spec.schema.group", "spec.schema.apiVersion", "spec.schema.scope"}, path)
}

// shownValue returns an invalid value as its author wrote it.
func shownValue(value any) any {
	switch v := value.(type) {
	case string, bool, int64, float64, field.OmitValueType:
		return v
	case map[string]any, []any:
		if raw, err := json.Marshal(v); err == nil {
			return string(raw)
		}
	}
	return field.OmitValueType{}
}

var (
	// inBody matches the start of messages of OpenAPI's validation.
	inBody = regexp.MustCompile(`^\S*\s*in body `)
	// compilerError matches an error of CEL's compiler. The lines after the first repeat the expression.
	compilerError = regexp.MustCompile(`^(?s)compilation failed: ERROR: <input>:\d+:(\d+): ([^\n]*)\n.*$`)
)

func inWords(detail string) string {
	detail = inBody.ReplaceAllString(detail, "")
	if match := compilerError.FindStringSubmatch(detail); match != nil {
		detail = fmt.Sprintf("%s (at character %s)", celWords(match[2]), match[1])
	}
	return strings.ReplaceAll(detail, " (in container '')", "")
}
