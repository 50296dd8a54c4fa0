package variables

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/budget"
)

// expansion replaces the variables of one blueprint.
type expansion struct {
	written map[string]apiextensionsv1.JSON
	// values read no variables. They are nil for variables with errors.
	values map[string]*value
	// open are the variables that are being defined. Each reads the next.
	open    []*Variable
	defined []Variable
	// inserted is the size of all values that have replaced a read, in bytes.
	inserted int
	errs     field.ErrorList
}

var lowerCamel = regexp.MustCompile(`^[a-z][a-zA-Z0-9]*$`)

func child(path *field.Path, key string) *field.Path {
	if key == "" || strings.ContainsAny(key, `.[]/ "`) {
		return path.Key(key)
	}
	return path.Child(key)
}

func (x *expansion) reject(path *field.Path, format string, args ...any) {
	x.errs = append(x.errs, field.Invalid(path, field.OmitValueType{}, fmt.Sprintf(format, args...)))
}

// define returns the value of a declared variable; nil if it has errors.
func (x *expansion) define(name string) *value {
	if known, isKnown := x.values[name]; isKnown {
		return known
	}
	path, written := child(field.NewPath("spec", Root), name), decode(x.written[name].Raw)
	switch circle := x.circleTo(name); {
	case circle != "":
		x.reject(path, "variables read each other in a circle: %s", circle)
	case name == "true" || name == "false":
		x.reject(path, "YAML reads names such as on, off, y and n as booleans: put the name in quotes")
	case !lowerCamel.MatchString(name) || name == "null" || name == "in":
		x.reject(path, "expected a name in lowerCamelCase other than null and in")
	case written == nil:
		x.reject(path, "expected a value")
	default:
		x.values[name] = x.expand(path, &Variable{Name: name}, written)
		return x.values[name]
	}
	x.values[name] = nil
	return nil
}

func (x *expansion) expand(path *field.Path, variable *Variable, written *value) *value {
	x.open = append(x.open, variable)
	expanded := x.inValue(path, written)
	x.open, x.defined = x.open[:len(x.open)-1], append(x.defined, *variable)
	if err := (budget.Limits{}).Check(budget.Depth, expanded.depth()); err != nil {
		x.errs = append(x.errs, field.Forbidden(path, err.Error()))
		return nil
	}
	return expanded
}

// circleTo is empty unless the variable is being defined.
func (x *expansion) circleTo(name string) string {
	var circle []string
	for _, variable := range x.open {
		if variable.Name == name || circle != nil {
			circle = append(circle, variable.Name)
		}
	}
	if circle == nil {
		return ""
	}
	return strings.Join(append(circle, name), " -> ")
}

// inValue replaces the reads in all strings, except in some fields of the value itself.
func (x *expansion) inValue(path *field.Path, v *value, except ...string) *value {
	switch tree := v.tree.(type) {
	case map[string]any:
		out := maps.Clone(tree)
		for _, key := range slices.Sorted(maps.Keys(tree)) {
			if !slices.Contains(except, key) {
				out[key] = x.inValue(child(path, key), &value{tree[key]}).tree
			}
		}
		return &value{out}
	case []any:
		out := slices.Clone(tree)
		for i := range out {
			out[i] = x.inValue(path.Index(i), &value{tree[i]}).tree
		}
		return &value{out}
	case string:
		return x.inString(path, tree)
	default:
		return v
	}
}

// inString gives a value of any type if the string only reads a variable.
func (x *expansion) inString(path *field.Path, text string) *value {
	parts, wholes := x.inParts(path, text)
	if isStandalone(parts) && wholes[1] != nil {
		return wholes[1]
	}
	if text = spliced(parts, wholes); len(x.open) > 0 && len(parts) > 1 {
		variable := x.open[len(x.open)-1]
		variable.Texts = append(variable.Texts, Text{path, text})
	}
	return &value{text}
}

func (x *expansion) inText(path *field.Path, text string) string {
	return spliced(x.inParts(path, text))
}

// inExpressions leaves each expression one, also if it is a constant.
func (x *expansion) inExpressions(path *field.Path, text string) string {
	parts, _ := x.inParts(path, text)
	return join(parts)
}

// inParts splits a text, and replaces the reads in its expressions. wholes has the value of each part that is only a read.
func (x *expansion) inParts(path *field.Path, text string) (parts []string, wholes []*value) {
	parts = split(text)
	wholes = make([]*value, len(parts))
	for i := 1; i < len(parts); i += 2 {
		if strings.Contains(parts[i], Root) {
			parts[i], wholes[i] = x.inSource(path, parts[i])
		}
	}
	return parts, wholes
}

// spliced joins the parts, with strings in place of the expressions that read them. So moving a part of a name into a variable
// changes nothing. Text that would turn into an expression, as $ does before {a}, stays quoted.
func spliced(parts []string, wholes []*value) string {
	flat := []string{parts[0]}
	for i := 1; i < len(parts); i += 2 {
		inner := []string{"", parts[i], ""}
		if wholes[i] != nil {
			if text, isText := wholes[i].tree.(string); isText {
				inner = split(text)
			}
		}
		flat[len(flat)-1] += inner[0]
		flat = append(flat, inner[1:]...)
		flat[len(flat)-1] += parts[i+1]
	}
	if text := join(flat); slices.Equal(split(text), flat) {
		return text
	}
	return join(parts)
}

// inSource replaces the reads in one expression. If that is only a read, it also returns the value.
func (x *expansion) inSource(path *field.Path, source string) (string, *value) {
	var out strings.Builder
	done := 0
	for _, read := range freeNames(source) {
		if read.AsIdent() != Root {
			continue
		}
		found, end := x.lookUp(path, read.selections(source))
		if found == nil || !x.hasRoomFor(found) {
			continue
		}
		inserted := found.source()
		if source[read.start:end] == strings.TrimSpace(source) {
			return inserted, found
		}
		if hidden := read.hides(inserted); hidden != "" {
			x.reject(path, "%s reads %q, but a loop or cel.bind around it has a variable of this name: rename that one", source[read.start:end], hidden)
		}
		out.WriteString(source[done:read.start] + operand(inserted))
		done = end
	}
	return out.String() + source[done:], nil
}

// hides returns a name of an expression that would mean something else in this place; it is empty if there is none.
func (n name) hides(source string) string {
	if len(n.bound) == 0 {
		return ""
	}
	for _, free := range freeNames(source) {
		if slices.Contains(n.bound, free.AsIdent()) {
			return free.AsIdent()
		}
	}
	return ""
}

// lookUp follows the selections into objects as far as these are written out, so that a reader depends only on the part that it
// reads. It returns where they end in the expression, or nil after an error.
func (x *expansion) lookUp(path *field.Path, fields []selected) (found *value, end int) {
	if len(fields) == 0 {
		x.reject(path, "expected variables.NAME: a variable is read by its name, without ?, [] or has()")
		return nil, 0
	}
	name := fields[0].field
	if _, isDeclared := x.written[name]; !isDeclared {
		x.reject(path, "unknown variable %q: declare it with a value in spec.variables", name)
		return nil, 0
	}
	if len(x.open) > 0 {
		reader := x.open[len(x.open)-1]
		reader.Reads = append(reader.Reads, name)
	}
	if found, end = x.define(name), fields[0].end; found == nil {
		return nil, 0
	}
	for _, next := range fields[1:] {
		object, isObject := found.tree.(map[string]any)
		if !isObject {
			break
		}
		below, has := object[next.field]
		if !has {
			x.reject(path, "variable %q has no field %q", name, next.field)
			return nil, 0
		}
		found, end = &value{below}, next.end
	}
	return found, end
}

// hasRoomFor ends the expansion at the size that no blueprint may exceed. Thirty variables that each read the next one twice
// would take gigabytes.
func (x *expansion) hasRoomFor(v *value) bool {
	most := budget.BlueprintBytes.Most
	if x.inserted > most {
		return false
	}
	if x.inserted += len(v.encode()); x.inserted > most {
		x.reject(field.NewPath("spec", Root), "with a copy for each read, the values have more than %d bytes: read large variables less often", most)
	}
	return x.inserted <= most
}
