package crossplane

import (
	"maps"
	"regexp"
	"slices"
	"strconv"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// casts give a status field its type. Lists and maps have no schema.
var casts = map[string]string{"string": "string", "integer": "int", "number": "double", "boolean": "bool"}

// ownStatus are the fields of the status that krop sets.
var ownStatus = []string{v1alpha1.FieldBlockedBy, "composition", "state"}

// statusFields passes on what the functions say about the status. A field that they omit is left out.
func statusFields(at string, status openAPI, lose func(at, message string)) map[string]tree {
	status.Properties = maps.Clone(status.Properties)
	delete(status.Properties, "conditions") // the functions' conditions need no field
	for _, name := range ownStatus {
		if _, taken := status.Properties[name]; taken {
			delete(status.Properties, name)
			lose(at+".properties."+name, "this status field is krop's own: add one of another name, which reads pipeline.status."+name)
		}
	}
	if status.XPreserveUnknownFields != nil && *status.XPreserveUnknownFields {
		lose(at+".x-kubernetes-preserve-unknown-fields", "the status only has the fields that the blueprint lists")
	}
	return readFields("pipeline.status", &status)
}

func readFields(path string, object *openAPI) map[string]tree {
	out := map[string]tree{}
	for name, field := range object.Properties {
		switch path := path + selection(name); {
		case hasFields(&field):
			out[name] = tree{fields: readFields(path, &field)}
		case casts[field.Type] != "":
			out[name] = tree{text: "${" + casts[field.Type] + "(" + path + ")}"}
		default:
			out[name] = tree{text: "${" + path + "}"}
		}
	}
	return out
}

var plainName = regexp.MustCompile(`^[a-zA-Z_]\w*$`)

// selection reads a field in CEL.
func selection(name string) string {
	if plainName.MatchString(name) && !slices.Contains([]string{"true", "false", "null", "in"}, name) {
		return "." + name
	}
	return "[" + strconv.Quote(name) + "]"
}
