package kro

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/google/cel-go/cel"
	celcommon "github.com/google/cel-go/common"
	"github.com/google/cel-go/common/operators"
	krocel "github.com/kubernetes-sigs/kro/pkg/cel"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apiserver/pkg/cel/openapi"
	"k8s.io/kube-openapi/pkg/validation/spec"
)

// checkFieldType compares the type of an expression with that of its field: first by name, then by structure.
func (x *checker) checkFieldType(e *checked, expected *cel.Type) {
	if expected.IsAssignableType(e.output) || givesMapsForObjects(e.output, expected) {
		return
	}
	if compatible, err := krocel.AreTypesStructurallyCompatible(e.output, expected, x.provider); !compatible {
		message := fmt.Sprintf("expected %s, found %s", typeName(expected), typeName(e.output)) + e.conversionHint(expected)
		if err != nil && expected.Kind() == e.output.Kind() {
			message += " (" + prettyTypes(err.Error()) + ")"
		}
		x.rejectExpression(e, message)
	}
}

// givesMapsForObjects says whether an expression builds objects from maps of maps or lists. kro wants each value to fit every field of
// the object, also those that the map lacks. shapeCheck compares them key by key.
func givesMapsForObjects(output, expected *cel.Type) bool {
	if output.Kind() == cel.ListKind && expected.Kind() == cel.ListKind {
		return givesMapsForObjects(output.Parameters()[0], expected.Parameters()[0])
	}
	if output.Kind() != cel.MapKind || expected.Kind() != cel.StructKind {
		return false
	}
	key, value := output.Parameters()[0].Kind(), output.Parameters()[1].Kind()
	return key == cel.StringKind && (value == cel.MapKind || value == cel.ListKind)
}

// expectedType returns the type of a field of the resource; dyn if its kind has no schema for it.
func (x *checker) expectedType(r *resource, found templateExpression) *cel.Type {
	if r.selects() {
		if selector := selectorType(fieldpath.Build(found.segments)); selector != nil {
			return selector
		}
	}
	if r.types == nil || found.schema == nil {
		return cel.DynType
	}
	name := r.types.name
	if r.isList() {
		name = krocel.TypeNamePrefix + r.ID // not declared: as in kro, objects in a template with forEach may have any fields
	}
	for _, segment := range found.segments {
		if segment.Index >= 0 {
			name += ".@idx"
		} else {
			name += "." + segment.Name
		}
	}
	if declared, ok := x.provider.FindDeclType(name); ok {
		return declared.CelType()
	}
	// Only objects, lists and maps are declared. As in kro, objects inside a map aren't, and may have any fields.
	declared := krocel.SchemaDeclTypeWithMetadata(&openapi.Schema{Schema: found.schema}, false)
	if declared == nil {
		return cel.DynType
	}
	return declared.MaybeAssignTypeName(name).CelType()
}

// selectorType returns the type of an object in a label selector, or of a list of them: expressions give them as maps. It is nil for
// other fields.
func selectorType(path string) *cel.Type {
	const requirements = selectorPath + ".matchExpressions"
	switch {
	case path == selectorPath:
		return cel.MapType(cel.StringType, cel.DynType)
	case path == requirements:
		return cel.ListType(cel.DynType)
	case strings.HasPrefix(path, requirements), strings.HasPrefix(path, selectorPath+".matchLabels["):
		return cel.DynType // as in kro, which doesn't check labels whose keys have dots either
	default:
		return nil
	}
}

var (
	undefinedField = regexp.MustCompile(`^undefined field '(.+)'$`)
	noOverload     = regexp.MustCompile(`^found no matching overload for '(.+)' applied to '(.+)'$`)
	noFields       = regexp.MustCompile(`^type '(.+)' does not support field selection$`)
	undeclared     = regexp.MustCompile(`^undeclared reference to '(.+?)'(?: \(in container '.*'\))?$`)
)

// celWords rephrases messages of CEL's checker for authors.
func celWords(text string) string {
	if match := noOverload.FindStringSubmatch(text); match != nil {
		return fmt.Sprintf("%s can't be applied to %s", operatorName(match[1]), match[2])
	}
	if match := noFields.FindStringSubmatch(text); match != nil && strings.HasPrefix(match[1], "list(") {
		return fmt.Sprintf("expected an object, found %s: [0] is its first element, and map() reads each", match[1])
	} else if match != nil {
		return fmt.Sprintf("expected an object, found %s, which has no fields", match[1])
	}
	if match := undeclared.FindStringSubmatch(text); match != nil {
		return fmt.Sprintf("unknown name or function %q", match[1])
	}
	return text
}

// issueText rephrases an error of CEL for authors, and adds its position unless that is the start.
func (x *checker) issueText(e *checked, issue *celcommon.Error) string {
	text := celWords(prettyTypes(issue.Message))
	if match := undefinedField.FindStringSubmatch(text); match != nil {
		text = fmt.Sprintf("unknown field %q", match[1])
		if schema := x.schemaWithout(e, match[1]); schema != nil {
			text += ", expected " + oneOf(schema, match[1]) + unquoted(schema, match[1])
		}
	}
	// In a string with expressions, the position refers to the concatenation that kro compiles.
	if column := issue.Location.Column(); column > 0 && e.OriginalTemplate == "" {
		text = fmt.Sprintf("%s (at character %d)", text, column+1)
	}
	return text
}

// yamlBooleans are words that YAML 1.1 reads as booleans unless they are quoted. A field of this name is then called "true" or
// "false".
var yamlBooleans = map[string]string{
	"y": "true", "Y": "true", "yes": "true", "Yes": "true", "on": "true", "On": "true",
	"n": "false", "N": "false", "no": "false", "No": "false", "off": "false", "Off": "false",
}

// unquoted explains that YAML has renamed the field, if that is the case.
func unquoted(schema *spec.Schema, name string) string {
	boolean, isOne := yamlBooleans[name]
	if _, lost := schema.Properties[boolean]; !isOne || !lost {
		return ""
	}
	return fmt.Sprintf(" (YAML reads the name %s as %s: quote it where the field is declared)", name, boolean)
}

// operatorName returns an operator or function as authors write it.
func operatorName(function string) string {
	if function == operators.Conditional {
		return "? :"
	}
	if symbol, ok := operators.FindReverse(function); ok && symbol != "" {
		return symbol
	}
	return function
}

// schemaWithout returns the schema in which the expression looks for an unknown field. Paths end before optional selections and
// has(). Then it is the schema at the end of a path, if there is only one.
func (x *checker) schemaWithout(e *checked, name string) *spec.Schema {
	var ends []*spec.Schema
	for _, chain := range e.chains {
		schema := x.schemaOf(chain.root)
		if chain.root == graph.EachVarName && e.resource != nil && e.resource.kind != nil {
			schema = e.resource.kind.Schema
		}
		for _, s := range chain.steps {
			declared := declaration(schema, s)
			if declared == nil && schema != nil && s.field == name {
				return schema
			}
			schema = declared
		}
		if lacks(schema, name) && !slices.Contains(ends, schema) {
			ends = append(ends, schema)
		}
	}
	if len(ends) != 1 {
		return nil
	}
	return ends[0]
}

// lacks reports whether the schema is that of an object with fields, but without this one.
func lacks(schema *spec.Schema, name string) bool {
	if schema == nil || len(schema.Properties) == 0 {
		return false
	}
	_, declared := schema.Properties[name]
	return !declared
}
