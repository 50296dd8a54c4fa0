package crossplane

import "slices"

// widen makes a schema allow a value, for kinds without a definition. Objects and lists of objects get any content, since an example
// shows only some of it.
func widen(object *openAPI, fields map[string]any) {
	object.Type = "object"
	for name, value := range fields {
		if object.Properties == nil {
			object.Properties = map[string]openAPI{}
		}
		if known := object.Properties[name].Type; value != nil && known != "number" {
			object.Properties[name] = schemaOf(value)
		}
	}
}

func schemaOf(value any) openAPI {
	switch value := value.(type) {
	case string:
		return openAPI{Type: "string"}
	case bool:
		return openAPI{Type: "boolean"}
	case int64:
		return openAPI{Type: "integer"}
	case float64:
		return openAPI{Type: "number"}
	case []any:
		items := openAPI{Type: "string"}
		for _, element := range slices.Backward(value) {
			if element != nil && items.Type != "number" {
				items = schemaOf(element)
			}
		}
		return openAPI{Type: "array", Items: &listItems{Schema: &items}}
	default:
		return openAPI{Type: "object"}
	}
}
