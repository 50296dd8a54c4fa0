package kro

import (
	"reflect"
	"strings"
	"testing"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// A field that the schema lacks is pruned when a user updates the instance.
func TestTheSchemaHasAllFieldsOfAComposition(t *testing.T) {
	var check func(path string, of reflect.Type, schema apiextensionsv1.JSONSchemaProps)
	check = func(path string, of reflect.Type, schema apiextensionsv1.JSONSchemaProps) {
		switch {
		case of.Kind() == reflect.Pointer:
			check(path, of.Elem(), schema)
		case schema.Type == "array":
			check(path+"[]", of.Elem(), *schema.Items.Schema)
		case schema.Type == "object" && of.Kind() == reflect.Struct:
			for field := range of.Fields() {
				name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
				if below, isKnown := schema.Properties[name]; isKnown {
					check(path+"."+name, field.Type, below)
				} else if name != "-" {
					t.Errorf("the schema lacks %s.%s (%s)", path, name, field.Name)
				}
			}
		}
	}
	check("composition", reflect.TypeFor[v1alpha1.Composition](), compositionSchema())
}
