package kro

import (
	"fmt"
	"maps"
	"slices"

	"github.com/google/cel-go/cel"
	krocel "github.com/kubernetes-sigs/kro/pkg/cel"
	krolibrary "github.com/kubernetes-sigs/kro/pkg/cel/library"
	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"github.com/kubernetes-sigs/kro/pkg/graph/parser"
	kroschema "github.com/kubernetes-sigs/kro/pkg/graph/schema"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// statusForm and conditionForm are what is expected in the status.
	statusForm    = "expected an expression in ${}, such as ${server.status.phase} where server is the id of a resource"
	conditionForm = `expected an expression in ${} that gives a condition or a list of conditions, such as ` +
		`${runtime.newCondition({type: "Available", status: "True"})}`
)

// statusPath is where the status is in the blueprint.
func statusPath() *field.Path { return field.NewPath("spec", "schema", "status") }

// compileStatus compiles the author's status fields, without conditions. The types of the expressions are the schema.
func (x *checker) compileStatus() (*template, *apiextensionsv1.JSONSchemaProps) {
	fields := make(map[string]any, len(x.status))
	maps.Copy(fields, x.status)
	delete(fields, "conditions")
	object := map[string]any{"status": fields}
	status := &template{object: object, size: engine.JSONSize(object)}
	outputs := make(map[string]*cel.Type)
	var broken []string
	for _, name := range slices.Sorted(maps.Keys(fields)) {
		if slices.Contains(ownStatus, name) {
			continue
		}
		before := len(x.errs)
		eachLeaf([]fieldpath.Segment{fieldpath.NewNamedSegment(name)}, fields[name], func(at []fieldpath.Segment, leaf any) {
			if e := x.compileStatusField(below(statusPath(), at), leaf); e != nil {
				outputs[fieldpath.Build(ofElements(at))] = e.output
				segments := append([]fieldpath.Segment{fieldpath.NewNamedSegment("status")}, at...)
				status.fields = append(status.fields, templateField{path: fieldpath.Build(segments), segments: segments, expression: e.compiled})
			}
		})
		if len(x.errs) > before {
			broken = append(broken, name)
		}
	}
	schema, err := kroschema.GenerateSchemaFromCELTypes(outputs, x.provider)
	if err != nil {
		x.reject(field.Invalid(statusPath(), field.OmitValueType{}, "no schema can be made of its types: "+prettyTypes(err.Error())))
		schema = &apiextensionsv1.JSONSchemaProps{Type: "object", Properties: map[string]apiextensionsv1.JSONSchemaProps{}}
	}
	for _, name := range broken {
		schema.Properties[name] = anything()
	}
	return status, schema
}

// ofElements is the path with 0 in place of each index: the elements of a list have one schema, that of the last one where
// they differ.
func ofElements(at []fieldpath.Segment) []fieldpath.Segment {
	out := slices.Clone(at)
	for i := range out {
		out[i].Index = min(out[i].Index, 0)
	}
	return out
}

// compileStatusField compiles a value of the status; nil if it has errors.
func (x *checker) compileStatusField(path *field.Path, value any) *checked {
	text, ok := value.(string)
	if !ok {
		x.reject(field.Invalid(path, value, statusForm))
		return nil
	}
	const only = "v"
	descriptors, _, err := parser.ParseSchemalessResource(map[string]any{only: text})
	switch {
	case err != nil:
		x.reject(field.Invalid(path, text, err.Error()))
		return nil
	case len(descriptors) == 0:
		x.reject(field.Invalid(path, text, statusForm))
		return nil
	}
	e := x.compileExpression(site{path: path, env: x.env, role: "status"}, descriptors[0].Expression)
	if e.output != nil && len(e.names) == 0 {
		x.rejectExpression(e, "expected it to read a resource or schema")
	}
	if e.compiled == nil {
		return nil
	}
	return e
}

// compileConditions compiles the author's conditions.
func (x *checker) compileConditions() []*expression {
	value, found := x.status["conditions"]
	if !found {
		return nil
	}
	path := statusPath().Child("conditions")
	list, ok := value.([]any)
	if !ok {
		x.reject(field.Invalid(path, summary(value), "expected a list; each: "+conditionForm))
		return nil
	}
	var out []*expression
	seen := make(map[string]bool)
	for i, element := range list {
		text, _ := element.(string)
		source := asExpression(text)
		if source == nil {
			x.reject(field.Invalid(path.Index(i), summary(element), conditionForm))
			continue
		}
		out = append(out, x.compileCondition(path.Index(i), source, seen))
	}
	return out
}

// compileCondition compiles one condition. seen are the types of those before it.
func (x *checker) compileCondition(path *field.Path, source *krocel.Expression, seen map[string]bool) *expression {
	e := x.compileExpression(site{path: path, env: x.env, role: conditionRole}, source)
	if e.output == nil {
		return nil
	}
	element, err := krocel.ListElementType(e.output)
	if err != nil {
		element = e.output
	}
	if !krolibrary.IsConditionType(element) && element.Kind() != cel.DynKind {
		x.rejectExpression(e, "expected runtime.newCondition(…) or a list of them, found "+typeName(e.output))
	}
	x.checkConditionLiterals(e)
	for _, name := range conditionTypes(e.parsed) {
		switch {
		case reservedConditions[name]:
			x.reject(field.Forbidden(path, fmt.Sprintf("condition type %q is krop's own", name)))
		case seen[name]:
			x.rejectExpression(e, fmt.Sprintf("condition type %q is given more than once", name))
		}
		seen[name] = true
	}
	noteReady(e)
	return e.compiled
}
