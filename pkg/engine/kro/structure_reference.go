package kro

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/apimachinery/pkg/util/yaml"
	"k8s.io/kube-openapi/pkg/validation/spec"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// selects reports whether the resource is an externalRef with a label selector.
func (r *resource) selects() bool {
	return r.ExternalRef != nil && !isAbsent(r.ExternalRef.Metadata.Selector)
}

// isList reports whether the resource is a list of objects in other resources' expressions.
func (r *resource) isList() bool { return r.selects() || len(r.ForEach) > 0 || r.Produced != nil }

// body is the path of the template, externalRef or produced.
func (r *resource) body() *field.Path {
	if r.Produced != nil {
		return r.path.Child("produced")
	}
	if r.ExternalRef != nil {
		return r.path.Child("externalRef")
	}
	return r.path.Child("template")
}

// checkReference checks an externalRef, and converts it to an object as kro does.
func (c *compilation) checkReference(r *resource) {
	path := r.path.Child("externalRef", "metadata")
	from := r.ExternalRef.Metadata
	if len(r.ForEach) > 0 {
		c.reject(field.Forbidden(r.path.Child("forEach"), c.about(r, "", "an externalRef can't have it: a selector reads several objects")))
	}
	if r.ConflictPolicy == v1alpha1.ConflictAdopt {
		c.reject(field.Forbidden(r.path.Child("conflictPolicy"), c.about(r, "", "an externalRef is only read")))
	}
	if r.DeletionPolicy.Keeps() {
		c.reject(field.Forbidden(r.path.Child("deletionPolicy"), c.about(r, "", "an externalRef is only read")))
	}
	if r.ExternalRef.Optional && r.selects() {
		c.reject(field.Forbidden(r.path.Child("externalRef", "optional"), c.about(r, "", "a selector may match nothing anyway")))
	}
	metadata := map[string]any{}
	named := strings.TrimSpace(from.Name) != ""
	switch {
	case named && r.selects():
		c.reject(field.Invalid(path, field.OmitValueType{}, c.about(r, "", "expected exactly one of name and selector, found both")))
	case named:
		metadata["name"] = from.Name
	case r.selects():
		if selector := c.selector(r, path.Child("selector")); selector != nil {
			metadata["selector"] = selector
		}
	default:
		c.reject(field.Required(path, c.about(r, "", "expected exactly one of name and selector, found none")))
	}
	if from.Namespace != "" {
		metadata["namespace"] = from.Namespace
	}
	r.object = map[string]any{"apiVersion": r.ExternalRef.APIVersion, "kind": r.ExternalRef.Kind, "metadata": metadata}
	c.checkKind(r)
}

// selector decodes a selector: a label selector, whose strings may have expressions, or one expression. It is nil if it is neither.
func (c *compilation) selector(r *resource, path *field.Path) any {
	var value any
	if err := yaml.UnmarshalStrict(r.ExternalRef.Metadata.Selector.Raw, &value); err != nil {
		c.reject(field.Invalid(path, field.OmitValueType{}, c.about(r, "", err.Error())))
		return nil
	}
	text, _ := value.(string)
	selector, isObject := value.(map[string]any)
	if !isObject && asExpression(text) == nil {
		c.reject(field.Invalid(path, summary(value), c.about(r, "", "expected a label selector, or one expression in ${} that gives one")))
		return nil
	}
	for _, err := range invalidLabels(path, selector) {
		err.Detail = c.about(r, "", err.Detail)
		c.reject(err)
	}
	return value
}

// invalidLabels returns the errors of those parts of a label selector that have no expressions. Their types are checked with those
// of templates.
func invalidLabels(path *field.Path, selector map[string]any) (errs field.ErrorList) {
	labels, _ := selector["matchLabels"].(map[string]any)
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		text, _ := labels[key].(string)
		if strings.Contains(text, "${") {
			text = ""
		}
		errs = append(errs, metav1validation.ValidateLabels(map[string]string{key: text}, child(path.Child("matchLabels"), key))...)
	}
	requirements, _ := selector["matchExpressions"].([]any)
	for i, element := range requirements {
		raw, err := json.Marshal(element)
		requirement := metav1.LabelSelectorRequirement{}
		if err == nil && !bytes.Contains(raw, []byte("${")) && yaml.UnmarshalStrict(raw, &requirement) == nil {
			errs = append(errs, metav1validation.ValidateLabelSelectorRequirement(requirement, metav1validation.LabelSelectorValidationOptions{},
				path.Child("matchExpressions").Index(i))...)
		}
	}
	return errs
}

// referenceSchema is the schema of an externalRef as an object.
var referenceSchema = objectOf(map[string]*spec.Schema{
	"apiVersion": spec.StringProperty(),
	"kind":       spec.StringProperty(),
	"metadata": objectOf(map[string]*spec.Schema{
		"name":      spec.StringProperty(),
		"namespace": spec.StringProperty(),
		"selector": objectOf(map[string]*spec.Schema{
			"matchLabels": spec.MapProperty(spec.StringProperty()),
			"matchExpressions": spec.ArrayProperty(objectOf(map[string]*spec.Schema{
				"key": spec.StringProperty(), "operator": spec.StringProperty(), "values": spec.ArrayProperty(spec.StringProperty()),
			})),
		}),
	}),
})

func objectOf(fields map[string]*spec.Schema) *spec.Schema {
	out := &spec.Schema{SchemaProps: spec.SchemaProps{Type: []string{"object"}, Properties: make(map[string]spec.Schema, len(fields))}}
	for name, schema := range fields {
		out.Properties[name] = *schema
	}
	return out
}
