package kro

import (
	"fmt"
	"maps"
	"slices"

	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// As in kro, a resource is left out with any resource that one of its expressions names, whether or not evaluation would get there.
// The exceptions are those that it lists as optional.

// ExcludesItself implements engine.Evaluation.
func (ev *evaluation) ExcludesItself(id v1alpha1.NodeID) (excludes bool) {
	n := ev.graph.nodes[id]
	if n.BeforeDeletion > 0 && hasEmptyAxis(ev, n) {
		return true
	}
	isIgnored := func(other v1alpha1.NodeID) bool { return ev.state(other).ignored }
	if !slices.ContainsFunc(n.DependsOn, isIgnored) {
		return isIgnored(id)
	}
	_ = ev.step(id, func() error { // a condition that fails asks for nothing
		excludes = slices.ContainsFunc(n.include, func(condition *expression) bool {
			included, err := ev.included(n, condition)
			return !included && err == nil && ev.firstNone(condition) == ""
		})
		return nil
	})
	return excludes
}

// IsNamedByExcluded implements engine.Evaluation.
func (ev *evaluation) IsNamedByExcluded(id v1alpha1.NodeID) bool {
	n := ev.graph.nodes[id]
	return slices.ContainsFunc(n.axes, func(a axis) bool { return ev.firstNone(a.list) != "" }) ||
		slices.ContainsFunc(n.template.fields, func(f templateField) bool { return isIdentity(f.path) && ev.firstNone(f.expression) != "" })
}

// guardedReads warns of resources that seem to expect that they can do without an optional one.
func (c *compilation) guardedReads(graph *compiledGraph, ordered []engine.Node) (warnings []engine.Warning) {
	if c.stage != Submitted {
		return nil
	}
	conditions := map[v1alpha1.NodeID]sets.Set[string]{} // all that must hold for a node
	for _, node := range ordered {
		r := c.resources[slices.IndexFunc(c.resources, func(r *resource) bool { return r.ID == string(node.ID) })]
		all, required := sets.New(r.IncludeWhen...), graph.nodes[node.ID].required()
		addsCondition := func(id v1alpha1.NodeID) bool { return !all.IsSuperset(conditions[id]) }
		if conditions[node.ID] = all; !slices.ContainsFunc(required, addsCondition) {
			continue
		}
		for name := range unguardedReads(r.Resource).Delete(r.Optional...) {
			maps.Copy(all, conditions[v1alpha1.NodeID(name)])
		}
		// A copy of what the consumer may name is meant to be left out with that.
		isUnexpected := func(id v1alpha1.NodeID) bool { return addsCondition(id) && !c.mayBeCopyOf(r, id) }
		if i := slices.IndexFunc(required, isUnexpected); i >= 0 {
			warnings = append(warnings, engine.Warning{Field: r.path.String(), Message: c.about(r, "", fmt.Sprintf(
				"it is left out whenever resource %[1]q is, although it only reads that behind a condition or with ?. "+
					"Add optional: [%[1]s] to this resource, or repeat that includeWhen here", required[i]))})
		}
		for _, id := range required {
			maps.Copy(all, conditions[id])
		}
	}
	return warnings
}

// unguardedReads are the variables without which some expression of the resource can't be evaluated.
func unguardedReads(r v1alpha1.Resource) sets.Set[string] {
	names := sets.New[string]()
	env, err := plainEnvironment()
	if err != nil {
		return names
	}
	for _, source := range expressionsOf(r) {
		if parsed, issues := env.Parse(source); issues.Err() == nil {
			maps.Copy(names, unguardedNames(parsed.NativeRep()))
		}
	}
	return names
}

func unguardedNames(tree *celast.AST) sets.Set[string] {
	names := sets.New[string]()
	for _, name := range celast.MatchDescendants(celast.NavigateAST(tree), celast.KindMatcher(celast.IdentKind)) {
		if !isGuarded(name) {
			names.Insert(name.AsIdent())
		}
	}
	return names
}

// isGuarded says whether a variable is in a branch or in has(), or is followed by an optional selection.
func isGuarded(variable celast.NavigableExpr) bool {
	for inner := variable; ; {
		outer, has := inner.Parent()
		if !has {
			return false
		}
		switch call := outer.AsCall(); call.FunctionName() {
		case operators.Conditional, operators.LogicalAnd, operators.LogicalOr:
			if call.Args()[0].ID() != inner.ID() {
				return true
			}
		case operators.OptSelect, operators.OptIndex:
			if call.Args()[0].ID() == variable.ID() {
				return true
			}
		}
		if inner = outer; outer.AsSelect().IsTestOnly() {
			return true
		}
	}
}

func (c *compilation) mayBeCopyOf(r *resource, id v1alpha1.NodeID) bool {
	return slices.ContainsFunc(c.resources, func(original *resource) bool {
		return original.ID == string(id) && original.ExternalRef != nil && original.gvk() == r.gvk()
	})
}
