package kro

import (
	"strings"

	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	"github.com/kubernetes-sigs/kro/pkg/graph"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// variableUse says that an expression may read everything at and below a path in a variable. The type path can't promise that, since it
// leaves out computed keys.
type variableUse struct {
	variable string
	fields   []string
}

// variableUses has an entry for each identifier. Local variables count too, which can only add reads.
func variableUses(checked *celast.AST) (uses []variableUse) {
	for _, at := range celast.MatchDescendants(celast.NavigateAST(checked), celast.KindMatcher(celast.IdentKind)) {
		use := variableUse{variable: strings.TrimPrefix(at.AsIdent(), ".")}
		for parent, ok := at.Parent(); ok; parent, ok = parent.Parent() {
			name := fieldSelectedBy(parent)
			if name == "" || strings.Contains(name, "__") { // an escaped name is another one in the object
				break
			}
			use.fields = append(use.fields, name)
		}
		uses = append(uses, use)
	}
	return uses
}

// fieldSelectedBy returns b for a.b, a.?b and has(a.b). It is empty for all other expressions.
func fieldSelectedBy(expr celast.Expr) string {
	if expr.Kind() == celast.SelectKind {
		return expr.AsSelect().FieldName()
	}
	if expr.Kind() == celast.CallKind && expr.AsCall().FunctionName() == operators.OptSelect {
		name, _ := expr.AsCall().Args()[1].AsLiteral().(types.String)
		return string(name)
	}
	return ""
}

// FieldsRead implements engine.Graph.
func (g *compiledGraph) FieldsRead(kind schema.GroupVersionKind) (read [][]string) {
	for _, e := range g.expressions() {
		for _, use := range e.uses {
			if n := g.nodes[v1alpha1.NodeID(use.variable)]; n != nil && n.GVK == kind {
				read = append(read, use.fields)
			}
		}
	}
	for _, n := range g.nodes {
		for _, condition := range n.ready {
			for _, use := range condition.uses {
				if use.variable == graph.EachVarName && n.GVK == kind {
					read = append(read, use.fields)
				}
			}
		}
	}
	return read
}
