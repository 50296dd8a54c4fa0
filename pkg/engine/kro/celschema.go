package kro

import (
	"sync"

	celunstructured "github.com/kubernetes-sigs/kro/pkg/cel/unstructured"
	"k8s.io/apiserver/pkg/cel/common"
	"k8s.io/apiserver/pkg/cel/openapi"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// celSchema is a schema as CEL values use it. Kubernetes' own copies the schemas of all properties each
// time that one of them is looked up, which is most of what evaluating an expression costs; this one
// does it once. Safe for concurrent use.
type celSchema struct {
	openapi.Schema
	below func() schemasBelow
}

// schemasBelow are nil where the schema has none.
type schemasBelow struct {
	properties map[string]common.Schema
	items      common.Schema
	additional common.SchemaOrBool
}

func newCELSchema(schema *spec.Schema) *celSchema {
	return &celSchema{Schema: openapi.Schema{Schema: schema}, below: sync.OnceValue(func() (below schemasBelow) {
		if schema.Properties != nil {
			below.properties = make(map[string]common.Schema, len(schema.Properties))
		}
		for name, property := range schema.Properties {
			below.properties[name] = newCELSchema(&property)
		}
		if schema.Items != nil && schema.Items.Schema != nil {
			below.items = newCELSchema(schema.Items.Schema)
		}
		if values := schema.AdditionalProperties; values != nil && values.Schema != nil {
			below.additional = &mapValues{openapi.SchemaOrBool{SchemaOrBool: values}, newCELSchema(values.Schema)}
		} else if values != nil {
			below.additional = &openapi.SchemaOrBool{SchemaOrBool: values}
		}
		return below
	})}
}

// Properties implements common.Schema.
func (s *celSchema) Properties() map[string]common.Schema { return s.below().properties }

// Items implements common.Schema.
func (s *celSchema) Items() common.Schema { return s.below().items }

// AdditionalProperties implements common.Schema.
func (s *celSchema) AdditionalProperties() common.SchemaOrBool { return s.below().additional }

// IsXPreserveUnknownFields implements common.Schema. kro reads a value without a type only if this is set.
func (s *celSchema) IsXPreserveUnknownFields() bool {
	return s.Type() == "" || s.Schema.IsXPreserveUnknownFields()
}

// mapValues is the schema of a map's values.
type mapValues struct {
	openapi.SchemaOrBool
	schema common.Schema
}

// Schema implements common.SchemaOrBool.
func (v *mapValues) Schema() common.Schema { return v.schema }

// value is an object as CEL sees it under the schema: a Secret's data are bytes, and timestamps are
// timestamps, as the expressions were checked. Nothing is copied.
func (s *celSchema) value(object map[string]any) any {
	return celunstructured.UnstructuredToVal(object, s)
}
