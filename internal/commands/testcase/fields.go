package testcase

import (
	"maps"
	"slices"

	"k8s.io/apiextensions-apiserver/pkg/apiserver/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// CheckFields finds unknown fields and wrong types in a part of an object. No field is required.
func CheckFields(at *field.Path, fields Fields, schema *spec.Schema) field.ErrorList {
	errs := validation.ValidateCustomResource(at, fields, validation.NewSchemaValidatorFromOpenAPI(schema))
	errs = slices.DeleteFunc(errs, func(err *field.Error) bool { return err.Type != field.ErrorTypeTypeInvalid })
	return append(errs, unknownFields(at, fields, schema)...)
}

// unknownFields stands in for Kubernetes' pruning, which needs a structural schema. Built-in kinds have none.
func unknownFields(at *field.Path, value any, schema *spec.Schema) (errs field.ErrorList) {
	if schema == nil {
		return nil
	}
	if items, isList := value.([]any); isList && schema.Items != nil {
		for i, item := range items {
			errs = append(errs, unknownFields(at.Index(i), item, schema.Items.Schema)...)
		}
	}
	fields, _ := value.(Fields)
	isOpen, _ := schema.Extensions.GetBool("x-kubernetes-preserve-unknown-fields")
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		switch property, isKnown := schema.Properties[name]; {
		case isKnown:
			errs = append(errs, unknownFields(at.Child(name), fields[name], &property)...)
		case schema.AdditionalProperties != nil:
			errs = append(errs, unknownFields(at.Key(name), fields[name], schema.AdditionalProperties.Schema)...)
		case len(schema.Properties) > 0 && !isOpen:
			errs = append(errs, field.Forbidden(at.Child(name), "there is no such field"))
		}
	}
	return errs
}
