package kro

import (
	"fmt"
	"maps"
	"slices"

	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/types"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// The resources in optional and after are dependencies like all others, except that a node isn't left out with them. It waits for
// them until it is certain that they are left out.

// compileDispensable applies optional and after to a node that has the dependencies of its expressions.
func (x *checker) compileDispensable(r *resource, n *node, expressions []*checked) {
	isComplete := !slices.ContainsFunc(expressions, func(e *checked) bool { return e.parsed == nil })
	for _, id := range x.otherResources(r, "optional", r.Optional) {
		if isComplete && !slices.Contains(n.DependsOn, id) {
			x.reject(field.Invalid(r.path.Child("optional").Index(slices.Index(r.Optional, string(id))), string(id), x.about(r, "optional",
				"no expression of this resource reads it: name the resource that one reads, or use after to only wait for it")))
		}
		n.Dispensable, n.after = append(n.Dispensable, id), append(n.after, id)
	}
	for _, e := range expressions {
		x.allowNone(e, n.Dispensable)
	}
	for _, id := range x.otherResources(r, "after", r.After) {
		n.follows = append(n.follows, id)
		if slices.Contains(n.DependsOn, id) {
			continue
		}
		n.addDispensable(id)
		if n.after = append(n.after, id); len(n.Reads) < maxReads {
			n.Reads = append(n.Reads, string(id))
		}
	}
	slices.Sort(n.Reads)
}

// addDispensable adds a dependency, unless the node has it.
func (n *node) addDispensable(id v1alpha1.NodeID) {
	if at, has := slices.BinarySearch(n.DependsOn, id); !has {
		n.DependsOn, n.Dispensable = slices.Insert(n.DependsOn, at, id), append(n.Dispensable, id)
	}
}

// otherResources returns the valid ids in a field of a resource, and reports the rest.
func (x *checker) otherResources(r *resource, name string, ids []string) (valid []v1alpha1.NodeID) {
	for i, id := range ids {
		switch path := r.path.Child(name).Index(i); {
		case x.byID[id] == nil || id == r.ID:
			x.reject(field.Invalid(path, id, x.about(r, name, "expected the id of another resource")))
		case x.byID[id].BeforeDeletion != nil:
			x.reject(field.Invalid(path, id, x.about(r, name, fmt.Sprintf(notBeforeDeletion, id))))
		case slices.Contains(valid, v1alpha1.NodeID(id)):
			x.reject(field.Duplicate(path, id))
		default:
			valid = append(valid, v1alpha1.NodeID(id))
		}
	}
	return valid
}

// allowNone lets an expression read the optional resources if they are left out. It rejects reads that make no provision for that.
func (x *checker) allowNone(e *checked, optional []v1alpha1.NodeID) {
	for _, id := range optional {
		if e.compiled == nil || !slices.Contains(e.names, string(id)) {
			continue
		}
		e.compiled.optional = append(e.compiled.optional, id)
		if x.stage == Submitted && !x.byID[string(id)].isList() && unguardedNames(celast.NewAST(e.parsed, nil)).Has(string(id)) {
			x.rejectExpression(e, fmt.Sprintf("resource %[1]q is optional: read it as %[1]s.?FIELD, or write has(%[1]s.metadata) ? VALUE : OTHER", id))
		}
	}
}

// required are the nodes without which the node is left out.
func (n *node) required() []v1alpha1.NodeID {
	if len(n.Dispensable) == 0 {
		return n.DependsOn
	}
	return slices.DeleteFunc(slices.Clone(n.DependsOn), func(id v1alpha1.NodeID) bool { return slices.Contains(n.Dispensable, id) })
}

// isNone says whether the expression reads a name as none.
func (ev *evaluation) isNone(e *expression, name string) bool {
	id := v1alpha1.NodeID(name)
	return slices.Contains(e.optional, id) && ev.state(id).isLeftOut()
}

// firstNone returns a resource that the expression reads as none; it is empty if there is none.
func (ev *evaluation) firstNone(e *expression) v1alpha1.NodeID {
	for _, id := range e.optional {
		if ev.state(id).isLeftOut() {
			return id
		}
	}
	return ""
}

// withNone returns a scope that has values for the optional resources that are left out. Lists are empty.
func (s *scope) withNone(e *expression) *scope {
	ev := s.evaluation
	if ev.firstNone(e) == "" {
		return s
	}
	inner := &scope{evaluation: ev, local: map[string]any{}}
	maps.Copy(inner.local, s.local)
	for _, id := range e.optional {
		switch {
		case !ev.state(id).isLeftOut():
		case ev.state(id).standIn != nil:
			inner.local[string(id)] = ev.state(id).standIn
		case ev.graph.nodes[id].isList():
			inner.local[string(id)] = []any{}
		default:
			inner.local[string(id)] = types.OptionalNone
		}
	}
	return inner
}

// indexesNone says whether an error is about an element of a list that is left out, which no waiting would bring.
func (ev *evaluation) indexesNone(e *expression, err error) bool {
	return slices.ContainsFunc(e.paths, func(chain path) bool {
		return ev.isNone(e, chain.root) && len(chain.steps) > 0 && chain.steps[0].index >= 0 && namesKey(err, chain.steps[0].name())
	})
}
