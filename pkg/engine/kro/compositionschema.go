package kro

import (
	"reflect"
	"strings"
	"sync"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// compositionSchema describes v1alpha1.Composition. It is shared by all kinds: don't change what it refers to.
//
// It is made from the Go types, and not by controller-gen, which sorts the required fields and takes descriptions from comments. Any
// difference gives each export a new schema, and makes kcp write each binding.
var compositionSchema = sync.OnceValue(func() apiextensionsv1.JSONSchemaProps {
	schema := schemaOfType(reflect.TypeFor[v1alpha1.Composition]())
	schema.Description = "What the instance is made of."
	return schema
})

func schemaOfType(of reflect.Type) apiextensionsv1.JSONSchemaProps {
	if of == reflect.TypeFor[metav1.Time]() {
		return apiextensionsv1.JSONSchemaProps{Type: "string", Format: "date-time"}
	}
	switch of.Kind() {
	case reflect.String:
		return apiextensionsv1.JSONSchemaProps{Type: "string"}
	case reflect.Bool:
		return apiextensionsv1.JSONSchemaProps{Type: "boolean"}
	case reflect.Int32, reflect.Int64:
		return apiextensionsv1.JSONSchemaProps{Type: "integer", Format: of.Kind().String()}
	case reflect.Pointer:
		return schemaOfType(of.Elem())
	case reflect.Slice:
		list := listOf(schemaOfType(of.Elem()))
		list.XListType = new("atomic")
		return list
	case reflect.Map:
		values := &apiextensionsv1.JSONSchemaPropsOrBool{Allows: true, Schema: new(schemaOfType(of.Elem()))}
		return apiextensionsv1.JSONSchemaProps{Type: "object", AdditionalProperties: values}
	case reflect.Struct:
		return schemaOfStruct(of)
	default:
		panic("status.composition can't have a field of type " + of.String())
	}
}

func schemaOfStruct(of reflect.Type) apiextensionsv1.JSONSchemaProps {
	object := apiextensionsv1.JSONSchemaProps{Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{}}
	for field := range of.Fields() {
		name, _, isOptional := strings.Cut(field.Tag.Get("json"), ",")
		if name == "-" {
			continue
		}
		property := schemaOfType(field.Type)
		if values, isEnum := field.Tag.Lookup("enum"); isEnum {
			property = enumerated("", strings.Split(values, ",")...)
		}
		property.Description = field.Tag.Get("description")
		object.Properties[name] = property
		if !isOptional {
			object.Required = append(object.Required, name)
		}
	}
	return object
}
