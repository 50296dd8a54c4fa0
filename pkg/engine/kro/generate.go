package kro

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/google/cel-go/cel"
	celast "github.com/google/cel-go/common/ast"
	"github.com/kubernetes-sigs/kro/pkg/graph/parser"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/engine"
)

const (
	// defaultGeneratedLength gives 190 bits.
	defaultGeneratedLength = 32
	// maxGeneratedLength and maxGeneratedKeys keep the values far below the size limit of a Secret.
	maxGeneratedLength = 1024
	maxGeneratedKeys   = 64
)

// renewal is the renewOn of a generated key. The expression is nil if the text has none.
type renewal struct {
	key, text  string
	expression *expression
}

func (r *resource) isSecret() bool { return r.gvk() == secrets }

// compileGenerate adds the generated keys to a node that has its external fields, and returns the expressions of their renewOn.
func (x *checker) compileGenerate(r *resource, n *node, env *cel.Env) (expressions []*checked) {
	if r.Generate == nil || !x.checkGenerate(r) {
		return nil
	}
	for _, name := range slices.Sorted(maps.Keys(r.Generate)) {
		path, value := child(r.path.Child("generate"), name), r.Generate[name]
		key := engine.GeneratedKey{Name: name, Length: cmp.Or(int(value.Length), defaultGeneratedLength)}
		x.checkGeneratedKey(r, n, key, path)
		if n.Generated = append(n.Generated, key); value.RenewOn == "" {
			continue
		}
		compiled := renewal{key: name, text: value.RenewOn}
		if e := x.compileText(site{resource: r, path: path.Child("renewOn"), env: env, role: "renewOn", local: axisNames(r)}, value.RenewOn); e != nil {
			compiled.expression, expressions = e.compiled, append(expressions, e)
		}
		n.renewals = append(n.renewals, compiled)
	}
	return expressions
}

// compileText compiles a text like one in a template. It returns nil if the text has no expression.
func (x *checker) compileText(at site, text string) *checked {
	holder := &unstructured.Unstructured{} // kro's parser only takes objects
	holder.SetName(text)
	found, _, err := parser.ParseSchemalessResource(holder.Object)
	if err == nil && len(found) > 0 {
		return x.compileExpression(at, found[0].Expression)
	}
	if strings.Contains(text, "${") {
		x.reject(field.Invalid(at.path, text, x.about(at.resource, at.role, "expected each ${ to be closed before the next one")))
	}
	return nil
}

func (x *checker) checkGenerate(r *resource) bool {
	switch path := r.path.Child("generate"); {
	case isAbsent(r.Template) || !r.isSecret():
		x.reject(field.Forbidden(path, x.about(r, "", "only the template of a Secret can have generated values")))
	case r.UpdatePolicy.Replaces():
		x.reject(field.Forbidden(path, x.about(r, "", fmt.Sprintf("with updatePolicy %s, the Secret would lose its generated values", r.UpdatePolicy))))
	case len(r.Generate) == 0: // API servers drop a key without a value
		x.reject(field.Required(path, x.about(r, "", "name a key with its settings, or with {} for the defaults, as in password: {}")))
	case len(r.Generate) > maxGeneratedKeys:
		x.reject(field.TooMany(path, len(r.Generate), maxGeneratedKeys))
	default:
		return true
	}
	return false
}

func (x *checker) checkGeneratedKey(r *resource, n *node, key engine.GeneratedKey, path *field.Path) {
	for _, message := range validation.IsConfigMapKey(key.Name) {
		x.reject(field.Invalid(path, key.Name, x.about(r, "", message)))
	}
	if key.Length < engine.MinGeneratedLength || key.Length > maxGeneratedLength {
		x.reject(field.Invalid(path.Child("length"), key.Length, x.about(r, "", validation.InclusiveRangeError(engine.MinGeneratedLength, maxGeneratedLength))))
	}
	if isImmutable, _, _ := unstructured.NestedBool(r.object, "immutable"); isImmutable && r.Generate[key.Name].RenewOn != "" {
		x.reject(field.Forbidden(path.Child("renewOn"), x.about(r, "", "the values of an immutable Secret can't be renewed")))
	}
	for _, in := range []string{"data", "stringData"} {
		if _, isSet, _ := unstructured.NestedFieldNoCopy(r.object, in, key.Name); isSet {
			x.reject(field.Forbidden(path, x.about(r, "", "the template sets this key too: remove it from "+in)))
		}
	}
	if slices.ContainsFunc(n.ExternalFields, func(external engine.FieldPath) bool { return overlaps(external, []string{"data", key.Name}) }) {
		x.reject(field.Forbidden(path, x.about(r, "", "a generated key is kept anyway: remove it from externalFields")))
	}
}

// overlaps says whether one of two paths begins with the other.
func overlaps(a, b []string) bool {
	common := min(len(a), len(b))
	return slices.Equal(a[:common], b[:common])
}

// seededSecrets returns a warning for each value of a Secret that only looks random. It is a fault if two consumers can have the same seed.
func (x *checker) seededSecrets(graph *compiledGraph, spec *apiextensionsv1.JSONSchemaProps) (warnings []engine.Warning) {
	seeds := choosers{x, graph, spec, map[*expression]chooser{}}
	for _, r := range x.resources {
		n := graph.nodeOf(r)
		for _, f := range n.template.fields {
			if !r.isSecret() || f.segments[0].Name == "metadata" {
				continue
			}
			calls := callsOf(x.syntax[f.expression], "", "random.seededString")
			if len(calls) == 0 {
				continue
			}
			warning := engine.Warning{Field: below(r.body(), f.segments).String(), Message: x.about(r, "",
				"whoever knows the seed can compute random.seededString: move the key to generate, which keeps existing values")}
			isCommon := func(call celast.CallExpr) bool { return !seeds.ofSyntax(n, call.Args()[1]).mayDiffer() }
			if !r.Shared && slices.ContainsFunc(calls, isCommon) {
				warning.Fault = r.fault("seed", f.path)
			}
			warnings = append(warnings, warning)
		}
	}
	return warnings
}

// renewedBy is engine.Program.RenewedBy.
func (g *compiledGraph) renewedBy() (fields []string) {
	for _, n := range g.nodes {
		for _, r := range n.renewals {
			if r.expression != nil {
				fields = append(fields, r.expression.instanceFields(n)...)
			}
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

// renderGenerated evaluates each renewOn, and adds the generated keys to a rendered Secret.
func (ev *evaluation) renderGenerated(n *node, scope *scope, secret *unstructured.Unstructured) error {
	if len(n.Generated) == 0 {
		return nil
	}
	size, results := 0, make(map[string]string, len(n.renewals))
	for _, key := range n.Generated {
		size += len(key.Name) + key.Length
	}
	for _, r := range n.renewals {
		result, err := ev.renewOn(n, r, scope)
		if err != nil {
			return err
		}
		size, results[r.key] = size+len(result), result
	}
	if err := ev.meter.render(size); err != nil {
		return err
	}
	return n.PlanGenerated(secret, results)
}

// renewOn gives a text, so that it is no change if a revision makes "1" of 1.
func (ev *evaluation) renewOn(n *node, r renewal, scope *scope) (string, error) {
	if r.expression == nil {
		return r.text, nil
	}
	result, err := r.expression.eval(scope)
	if err != nil {
		return "", ev.failure(n.ID, r.expression, scope, err)
	}
	value, _, err := sized(result, "")
	if err != nil {
		return "", ev.failed(n.ID, r.expression, err)
	}
	return fmt.Sprint(value), nil
}
