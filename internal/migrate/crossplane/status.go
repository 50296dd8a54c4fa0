package crossplane

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"

	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// casts give a status field its type. Lists and maps have no schema.
var casts = map[string]string{"string": "string", "integer": "int", "number": "double", "boolean": "bool"}

// statusFields passes on what the functions say about the status. A field that they omit is left out.
func statusFields(at string, status openAPI, lose func(at, message string)) map[string]tree {
	fields := readFields("pipeline.status", &status)
	delete(fields, "conditions") // the functions' conditions need no field
	for _, name := range slices.Sorted(maps.Keys(composite.StatusNames)) {
		field, declared := fields[name]
		if !declared {
			continue
		}
		delete(fields, name)
		stored := composite.StatusNames[name]
		if _, taken := fields[stored]; taken {
			lose(at+".properties."+name, "this status field is krop's own, and status."+stored+" is taken: rename one of them")
			continue
		}
		fields[stored] = field
		lose(at+".properties."+name, "this status field is krop's own: let clients read status."+stored+". Functions keep the name")
	}
	return fields
}

// leadingFields matches the start of a column's path, up to a list or a filter.
var leadingFields = regexp.MustCompile(`^(\.[\w-]+)+`)

// columns leaves out those for fields that don't exist. They stay empty in Crossplane, but the compiler rejects them.
func (a *API) columns() (columns []apiextensionsv1.CustomResourceColumnDefinition) {
	for _, column := range a.version().Columns {
		path := strings.Split(leadingFields.FindString(column.JSONPath), ".")[1:]
		if len(path) > 1 && (path[0] == "spec" || path[0] == "status") {
			part := a.version().Schema.Root.Properties[path[0]]
			field, declared := part.Properties[path[1]]
			_, isOwn := a.machineryFields()[path[1]]
			if path[0] == "status" {
				isOwn = path[1] == "conditions"
				column.JSONPath = strings.Replace(column.JSONPath, ".status."+path[1], ".status."+cmp.Or(composite.StatusNames[path[1]], path[1]), 1)
			}
			if !isOwn && (!declared || !mayHave(&field, path[2:])) {
				continue
			}
		}
		columns = append(columns, column)
	}
	return columns
}

// withDefaultColumns is needed because a blueprint's columns replace the defaults, while a definition's are added to them.
func withDefaultColumns(columns []apiextensionsv1.CustomResourceColumnDefinition) []apiextensionsv1.CustomResourceColumnDefinition {
	if len(columns) == 0 {
		return nil
	}
	for _, standard := range []apiextensionsv1.CustomResourceColumnDefinition{
		{Name: "State", Type: "string", JSONPath: ".status.state"},
		{Name: "Ready", Type: "string", JSONPath: `.status.conditions[?(@.type=="Ready")].status`},
		{Name: "Age", Type: "date", JSONPath: ".metadata.creationTimestamp"},
	} {
		if !slices.ContainsFunc(columns, func(c apiextensionsv1.CustomResourceColumnDefinition) bool {
			return strings.EqualFold(c.Name, standard.Name)
		}) {
			columns = append(columns, standard)
		}
	}
	return columns
}

func mayHave(schema *openAPI, path []string) bool {
	if len(path) == 0 || !hasFields(schema) {
		return len(path) == 0 || schema.Type == "object" || schema.Type == ""
	}
	field, declared := schema.Properties[path[0]]
	return declared && mayHave(&field, path[1:])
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
