package kro

import (
	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types"
	krocel "github.com/kubernetes-sigs/kro/pkg/cel"
	apiservercel "k8s.io/apiserver/pkg/cel"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// dynFields are the fields that a schema declares without a type, and lists of such values. kro leaves them out of its types. They
// are kept beside those: with more fields, an object could stop fitting where a stored blueprint passes it on.
type dynFields map[fieldOfType]*cel.Type

type fieldOfType struct{ typeName, field string }

// collect adds the fields that the schema has and its declaration lacks.
func (d dynFields) collect(schema *spec.Schema, declared *apiservercel.DeclType) {
	switch {
	case schema == nil:
	case declared.IsList() && schema.Items != nil:
		d.collect(schema.Items.Schema, declared.ElemType)
	case declared.IsMap() && schema.AdditionalProperties != nil:
		d.collect(schema.AdditionalProperties.Schema, declared.ElemType)
	case declared.IsObject():
		for name, property := range schema.Properties {
			escaped, readable := apiservercel.Escape(name)
			if field := declared.Fields[escaped]; field != nil {
				d.collect(&property, field.Type)
			} else if readable {
				d[fieldOfType{declared.TypeName(), escaped}] = dynOrList(&property)
				d[fieldOfType{declared.TypeName(), name}] = dynOrList(&property) // keywords need no escaping
			}
		}
	}
}

func dynOrList(schema *spec.Schema) *cel.Type {
	if schema.Type.Contains("array") {
		return cel.ListType(cel.DynType)
	}
	return cel.DynType
}

// dynFieldProvider adds dynFields to kro's types.
type dynFieldProvider struct {
	*krocel.DeclTypeProvider
	fields dynFields
}

// FindStructFieldType implements types.Provider.
func (p *dynFieldProvider) FindStructFieldType(typeName, field string) (*types.FieldType, bool) {
	if declared, found := p.DeclTypeProvider.FindStructFieldType(typeName, field); found {
		return declared, true
	}
	if dyn, found := p.fields[fieldOfType{typeName, field}]; found {
		return &types.FieldType{Type: dyn}, true
	}
	return nil, false
}

// allowsAnyType reports whether a schema says nothing about the type of its value.
func allowsAnyType(schema *spec.Schema) bool {
	intOrString, _ := schema.Extensions.GetBool("x-kubernetes-int-or-string")
	return !intOrString && schema.AdditionalProperties == nil && len(schema.Type)+len(schema.OneOf)+len(schema.AnyOf)+len(schema.Properties) == 0
}
