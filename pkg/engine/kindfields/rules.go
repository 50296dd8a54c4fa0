package kindfields

import (
	"github.com/google/cel-go/common"
	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/parser"
	apiextensionsv1 "k8s.io/apiextensions-apiserver/pkg/apis/apiextensions/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	apiservercel "k8s.io/apiserver/pkg/cel"

	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// rulesAbout returns the rules of an object that read only these fields. Any other could judge the part differently than the whole.
func rulesAbout(fields sets.Set[string], rules apiextensionsv1.ValidationRules) (kept apiextensionsv1.ValidationRules) {
	for _, rule := range rules {
		if !readsOnly(fields, rule.Rule) {
			continue
		}
		if rule.MessageExpression != "" && !readsOnly(fields, rule.MessageExpression) {
			rule.MessageExpression = ""
		}
		if path := knownkinds.ParsePath("self" + rule.FieldPath); len(path) < 2 || !fields.Has(path[1]) {
			rule.FieldPath = ""
		}
		kept = append(kept, rule)
	}
	return kept
}

// readsOnly says whether each use of self and oldSelf selects one of the fields.
func readsOnly(fields sets.Set[string], expression string) bool {
	reader, err := parser.NewParser(parser.EnableOptionalSyntax(true))
	if err != nil {
		return false
	}
	parsed, issues := reader.Parse(common.NewTextSource(expression))
	if len(issues.GetErrors()) > 0 {
		return false
	}
	for _, use := range celast.MatchDescendants(celast.NavigateAST(parsed), isSelf) {
		parent, hasParent := use.Parent()
		if !hasParent || !fields.Has(selected(parent)) {
			return false
		}
	}
	return true
}

func isSelf(expr celast.NavigableExpr) bool {
	return expr.AsIdent() == "self" || expr.AsIdent() == "oldSelf"
}

// selected returns b for a.b and a.?b, and nothing for other expressions.
func selected(expr celast.Expr) string {
	var name string
	switch {
	case expr.Kind() == celast.SelectKind:
		name = expr.AsSelect().FieldName()
	case expr.Kind() == celast.CallKind && expr.AsCall().FunctionName() == operators.OptSelect:
		literal, _ := expr.AsCall().Args()[1].AsLiteral().(types.String)
		name = string(literal)
	}
	name, _ = apiservercel.Unescape(name)
	return name
}
