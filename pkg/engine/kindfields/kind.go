package kindfields

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/kube-openapi/pkg/validation/spec"
	"k8s.io/utils/ptr"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Schema describes a field as a CustomResourceDefinition does.
type Schema = apiextensionsv1.JSONSchemaProps

// Kind has the fields to choose from.
type Kind struct {
	Spec, Status Schema
	// Root is where Spec is in an object. It is empty for a kind that has its fields at the top level.
	Root knownkinds.Path
}

// Of takes the schema that an API server publishes for a custom resource.
func Of(published *spec.Schema) (*Kind, error) {
	var root Schema
	raw, err := json.Marshal(published)
	if err == nil {
		err = json.Unmarshal(raw, &root)
	}
	if err != nil {
		return nil, fmt.Errorf("reading the schema of the kind: %w", err)
	}
	Walk(&root, nil, func(s *Schema, _ knownkinds.Path) {
		if _, has := s.Properties["metadata"]; has && s.XEmbeddedResource {
			s.Properties["metadata"] = Schema{Type: "object"} // the server has put its own version of ObjectMeta here
		}
	})
	kind := &Kind{Root: knownkinds.Path{"spec"}}
	kind.Status, _ = Below(root, "status")
	var hasSpec bool
	if kind.Spec, hasSpec = Below(root, "spec"); !hasSpec {
		kind.Spec, kind.Root = topLevel(root), nil
	}
	if kind.Spec.Type != "object" && kind.Spec.Type != "" {
		return nil, errors.New("the spec of the kind is no object")
	}
	kind.Spec.Type, kind.Spec.Nullable = "object", false
	return kind, nil
}

func topLevel(root Schema) Schema {
	for _, name := range []string{"apiVersion", "kind", "metadata", "status"} {
		delete(root.Properties, name)
		root.Required = without(root.Required, name)
	}
	return Schema{Type: "object", Properties: root.Properties, Required: root.Required}
}

// Below returns the schema that one step of a path leads to.
func Below(of Schema, step string) (_ Schema, exists bool) {
	declared, isDeclared := of.Properties[step]
	switch each := elementsOf(of); {
	case isDeclared:
		return declared, true
	case step == knownkinds.EachItem:
		return ptr.Deref(each, Schema{}), each != nil
	case each != nil:
		return *each.DeepCopy(), of.Items == nil
	case keepsUnknown(of):
		return Schema{XPreserveUnknownFields: new(true)}, true
	default:
		return Schema{}, false
	}
}

// Walk visits a schema and all below it, inner ones first. It writes to the schema's maps, which must not be shared.
func Walk(schema *Schema, at knownkinds.Path, visit func(*Schema, knownkinds.Path)) {
	for name, property := range schema.Properties {
		Walk(&property, into(at, name), visit)
		schema.Properties[name] = property
	}
	if each := elementsOf(*schema); each != nil {
		Walk(each, into(at, knownkinds.EachItem), visit)
	}
	visit(schema, at)
}

// elementsOf returns the schema of a list's items or of a map's values; nil for other types.
func elementsOf(of Schema) *Schema {
	if of.Items != nil {
		return of.Items.Schema
	}
	return ptr.Deref(of.AdditionalProperties, apiextensionsv1.JSONSchemaPropsOrBool{}).Schema
}

func keepsUnknown(of Schema) bool {
	more := of.AdditionalProperties
	return ptr.Deref(of.XPreserveUnknownFields, false) || more != nil && more.Allows && more.Schema == nil
}

func into(at knownkinds.Path, step string) knownkinds.Path { return append(slices.Clip(at), step) }

func without(names []string, name string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(other string) bool { return other == name })
}
