package kro

import (
	"maps"
	"slices"

	"github.com/google/cel-go/cel"
	krocel "github.com/kubernetes-sigs/kro/pkg/cel"
	"github.com/kubernetes-sigs/kro/pkg/cel/conversion"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"github.com/kubernetes-sigs/kro/pkg/graph/fieldpath"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// compileResource compiles all expressions of a resource. Expressions with errors are missing in the node.
func (x *checker) compileResource(r *resource) *node {
	n := &node{Node: r.node(), types: r.types, mayBeAbsent: r.ExternalRef != nil && r.ExternalRef.Optional}
	if x.taken != nil && x.taken.resource == r {
		n.taken = &x.taken.passedSpec
	}
	if r.object == nil {
		return n
	}
	axes, env := x.compileForEach(r, n)
	n.ExternalFields = x.externalFields(r)
	fields := slices.Concat(x.compileTemplate(r, n, env), x.compileGenerate(r, n, env), x.compileRepeatOn(r, n, env))
	include := x.compileBooleans(site{resource: r, env: x.env, role: "includeWhen"}, r.IncludeWhen)
	n.include = compiledOf(include)
	n.ready = compiledOf(x.compileBooleans(x.readySite(r), r.ReadyWhen))
	reading := slices.Concat(axes, fields, include)
	n.DependsOn, n.Reads = x.dependencies(r, reading)
	n.readNodes = slices.Clone(n.DependsOn)
	x.compileDispensable(r, n, reading)
	return n
}

func compiledOf(expressions []*checked) []*expression {
	var out []*expression
	for _, e := range expressions {
		out = append(out, e.compiled)
	}
	return out
}

// compileTemplate compiles the expressions in the template. env declares the forEach variables.
func (x *checker) compileTemplate(r *resource, n *node, env *cel.Env) []*checked {
	n.template = &template{object: r.object, size: engine.JSONSize(r.object)}
	axes, at := axisNames(r), templateSite(r, n, env)
	named := make(map[string]bool)
	var out []*checked
	for _, found := range x.templateExpressions(r) {
		path := fieldpath.Build(found.segments)
		at.path = below(r.body(), found.segments)
		e := x.compileExpression(at, found.expression)
		x.checkOmit(r, e, path)
		if e.output != nil && !slices.Contains(r.passed, found.expression.Original) {
			x.checkFieldType(e, x.expectedType(r, found))
			x.slips.checkShape(e, found.segments, found.schema)
		}
		if path == namePath || path == namespacePath && n.Namespaced {
			for _, name := range e.names {
				named[name] = true
			}
		}
		n.template.fields = append(n.template.fields, templateField{
			path: path, segments: found.segments, expression: e.compiled, readsOwnName: x.checkOwnName(e, path),
			perItem: slices.ContainsFunc(e.names, func(name string) bool { return slices.Contains(axes, name) || name == at.own }),
		})
		out = append(out, e)
	}
	x.unusedAxes(r, named)
	return out
}

// checkOmit rejects omit() in required fields and in parts of a text.
func (x *checker) checkOmit(r *resource, e *checked, path string) {
	clusterScoped := x.spec.Schema.Scope == v1alpha1.ScopeCluster
	switch {
	case !e.omits():
	case path == namePath, path == namespacePath && clusterScoped && r.kind != nil && r.kind.Namespaced:
		x.rejectExpression(e, "the name of a child can't be left out")
	case e.OriginalTemplate != "":
		x.rejectExpression(e, "omit() removes the whole field and can't be combined with other text")
	}
}

// readySite returns the site of readyWhen. It may read its own resource only. For lists that is each object; with a selector, the
// list too.
func (x *checker) readySite(r *resource) site {
	at := site{resource: r, env: x.env, role: readyWhenRole, only: r.ID}
	if !r.isList() {
		return at
	}
	if r.selects() {
		at.local = []string{graph.EachVarName}
	} else {
		at.only = graph.EachVarName
	}
	if env, err := x.env.Extend(cel.Variable(graph.EachVarName, r.types.object())); err == nil {
		at.env = env
	}
	return at
}

// compileBooleans compiles includeWhen or readyWhen.
func (x *checker) compileBooleans(at site, texts []string) []*checked {
	return x.compileBooleansAt(at.resource.path.Child(at.role), at, texts)
}

func (x *checker) compileBooleansAt(path *field.Path, at site, texts []string) []*checked {
	var out []*checked
	for i, text := range texts {
		at.path = path.Index(i)
		source := x.standalone(at, text)
		if source == nil {
			continue
		}
		e := x.compileExpression(at, source)
		if !x.isUntyped(e) && !conversion.IsBoolOrOptionalBool(e.output) {
			x.rejectExpression(e, "expected bool, found "+typeName(e.output)+e.dynHint("bool(%s)"))
		}
		out = append(out, e)
	}
	return out
}

func axisNames(r *resource) []string {
	var names []string
	for _, axis := range r.ForEach {
		names = append(names, slices.Sorted(maps.Keys(axis))...)
	}
	return names
}

// compileForEach compiles the axes, and returns an environment that declares their variables.
func (x *checker) compileForEach(r *resource, n *node) ([]*checked, *cel.Env) {
	var variables []cel.EnvOption
	var out []*checked
	for i, variable := range r.ForEach {
		for _, name := range slices.Sorted(maps.Keys(variable)) {
			if misnamed(name, x.byID) != "" {
				continue
			}
			at := site{resource: r, path: r.path.Child("forEach").Index(i).Child(name), env: x.env, role: "forEach", siblings: axisNames(r)}
			element := cel.DynType
			if source := x.standalone(at, variable[name]); source != nil {
				e := x.compileExpression(at, source)
				element = x.elementType(e)
				n.axes = append(n.axes, axis{name: name, list: e.compiled})
				out = append(out, e)
			}
			variables = append(variables, cel.Variable(name, element))
		}
	}
	if len(variables) == 0 {
		return out, x.env
	}
	env, err := x.env.Extend(variables...)
	if err != nil {
		return out, x.env
	}
	return out, env
}

// elementType returns the type of a forEach variable.
func (x *checker) elementType(list *checked) *cel.Type {
	if x.isUntyped(list) {
		return cel.DynType
	}
	element, err := krocel.ListElementType(list.output)
	if err != nil {
		x.rejectExpression(list, "expected a list, found "+typeName(list.output)+list.dynHint("(%s).map(x,x)"))
		return cel.DynType
	}
	return element
}

// unusedAxes rejects axes whose variable isn't part of a name, so that several objects would have the same.
func (x *checker) unusedAxes(r *resource, used map[string]bool) {
	for i, axis := range r.ForEach {
		for name := range axis {
			if !used[name] && misnamed(name, x.byID) == "" {
				x.reject(field.Invalid(r.path.Child("forEach").Index(i).Child(name), name, x.about(r, "forEach",
					"expected the variable in metadata.name or metadata.namespace, without it the objects would have the same name")))
			}
		}
	}
}
