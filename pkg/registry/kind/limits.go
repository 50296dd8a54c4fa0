package kind

import (
	"slices"

	structuralschema "k8s.io/apiextensions-apiserver/pkg/apiserver/schema"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// textTests are what a schema's patterns and rules do to text that takes long: regular expressions, a step for each
// state and character, and quantities. Nothing ends them once they have begun. Nil if the schema has none.
type textTests struct {
	// pattern is how many states the field's own has, and rules those in its rules, which may look at all below.
	pattern, rules int
	quantities     bool
	properties     map[string]*textTests
	elements       *textTests // of a list, or of a map's values
}

func newTextTests(schema *structuralschema.Structural) (*textTests, error) {
	if schema == nil {
		return nil, nil
	}
	tests := &textTests{properties: map[string]*textTests{}}
	if schema.ValueValidation != nil && schema.ValueValidation.Pattern != "" {
		tests.pattern = engine.PatternStates(schema.ValueValidation.Pattern)
	}
	tests.rules = alternativeSteps(schema.ValueValidation)
	for _, written := range schema.XValidations {
		for _, text := range []string{written.Rule, written.MessageExpression} {
			if text == "" {
				continue
			}
			rule, err := engine.ReadRule(text)
			if err != nil {
				return nil, err
			}
			tests.rules += rule.States
			tests.quantities = tests.quantities || rule.Quantities
		}
	}
	return tests.withBelow(schema)
}

// alternativeSteps counts the schemas in oneOf, anyOf, allOf and not, and the states of their patterns. Each may look at the whole value.
func alternativeSteps(of *structuralschema.ValueValidation) int {
	if of == nil {
		return 0
	}
	steps := nestedSteps(of.Not)
	for _, alternative := range slices.Concat(of.OneOf, of.AnyOf, of.AllOf) {
		steps += nestedSteps(&alternative)
	}
	return steps
}

// schemaSteps is a generous price for checking a value against a schema, in steps of a regular expression.
const schemaSteps = 20

func nestedSteps(of *structuralschema.NestedValueValidation) int {
	if of == nil {
		return 0
	}
	steps := schemaSteps + engine.PatternStates(of.Pattern) + alternativeSteps(&of.ValueValidation) + nestedSteps(of.Items) + nestedSteps(of.AdditionalProperties)
	for _, property := range of.Properties {
		steps += nestedSteps(&property)
	}
	return steps
}

func (t *textTests) withBelow(schema *structuralschema.Structural) (*textTests, error) {
	for name := range schema.Properties {
		property := schema.Properties[name]
		below, err := newTextTests(&property)
		if err != nil {
			return nil, err
		}
		if below != nil {
			t.properties[name] = below
		}
	}
	elements := schema.Items
	if schema.AdditionalProperties != nil {
		elements = schema.AdditionalProperties.Structural
	}
	var err error
	if t.elements, err = newTextTests(elements); err != nil {
		return nil, err
	}
	if t.pattern+t.rules+len(t.properties) == 0 && !t.quantities && t.elements == nil {
		return nil, nil
	}
	return t, nil
}

// check rejects an object that has too much text for the regular expressions, or a text that a rule may read as a quantity whose
// exponent is so large that it would take hours.
func (t *textTests) check(object map[string]any) field.ErrorList {
	if t == nil {
		return nil
	}
	found := &testedTexts{}
	found.visit(t, nil, object)
	if err := (budget.Limits{}).Check(budget.PatternSteps, found.steps); err != nil {
		return field.ErrorList{field.Forbidden(field.NewPath("spec"), err.Error())}
	}
	return found.quantities
}

// testedTexts is what an object has for the tests.
type testedTexts struct {
	steps      int             // that the regular expressions may take
	quantities field.ErrorList // that are too large
}

func (f *testedTexts) visit(tests *textTests, path *field.Path, value any) {
	if tests == nil {
		return
	}
	if tests.rules > 0 {
		f.steps += tests.rules * engine.JSONSize(value)
	}
	switch v := value.(type) {
	case string:
		f.steps += tests.pattern * len(v)
		if tests.quantities && engine.HasLargeExponent(v) {
			f.quantities = append(f.quantities, field.Invalid(path, v, "the exponent of a quantity can have at most three digits"))
		}
	case map[string]any:
		for name, below := range v {
			if tests.quantities {
				f.visit(onlyQuantities, path.Child(name), name)
			}
			f.visit(tests.below(name), path.Child(name), below)
		}
	case []any:
		for i, element := range v {
			f.visit(tests.below(""), path.Index(i), element)
		}
	}
}

// onlyQuantities are the tests of what is below a rule that reads quantities, since the rule may look at all of it.
var onlyQuantities = &textTests{quantities: true}

// below are the tests of a property or element.
func (t *textTests) below(name string) *textTests {
	below := t.properties[name]
	if below == nil {
		below = t.elements
	}
	switch {
	case !t.quantities:
		return below
	case below == nil:
		return onlyQuantities
	default:
		all := *below
		all.quantities = true
		return &all
	}
}

// checkDepth rejects an object that is nested too deep, before it is processed by code whose time is the product of size and
// depth. Bodies are checked when they are received; this is for the results of patches.
func checkDepth(object *unstructured.Unstructured) error {
	most := budget.Depth.Default
	if depth(object.Object, most) <= most {
		return nil
	}
	return budget.Limits{}.More(budget.Depth)
}

// depth is how deeply the value is nested, or something more than most.
func depth(value any, most int) int {
	if most < 0 {
		return 1
	}
	below := 0
	switch v := value.(type) {
	case map[string]any:
		for _, element := range v {
			below = max(below, depth(element, most-1))
		}
	case []any:
		for _, element := range v {
			below = max(below, depth(element, most-1))
		}
	default:
		return 0
	}
	return 1 + below
}
