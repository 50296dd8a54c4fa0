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

// CheckAbsent finds the fields that are expected to be null, but that the schema lacks. A misspelled field is always absent.
func CheckAbsent(at *field.Path, expected any, schema *spec.Schema) field.ErrorList {
	nulls, _ := onlyNulls(expected)
	return unknownFields(at, nulls, schema)
}

// onlyNulls leaves out the fields that lead to no null.
func onlyNulls(value any) (_ any, hasNull bool) {
	switch value := value.(type) {
	case Fields:
		fields := Fields{}
		for name, content := range value {
			if nulls, has := onlyNulls(content); has {
				fields[name] = nulls
			}
		}
		return fields, len(fields) > 0
	case []any:
		var items []any
		for _, item := range value {
			nulls, has := onlyNulls(item)
			items, hasNull = append(items, nulls), hasNull || has
		}
		return items, hasNull
	default:
		return nil, value == nil
	}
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
