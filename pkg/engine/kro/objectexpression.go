package kro

import (
	"errors"
	"fmt"

	"github.com/google/cel-go/cel"
	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/operators"
	"github.com/kcp-dev/logicalcluster/v3"
	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

// objectVariable is the only variable of an ObjectExpression.
const objectVariable = "object"

// ObjectExpression is an expression of one variable, object, outside of a blueprint. It has the functions and the budgets of those in
// blueprints. Safe for concurrent use.
type ObjectExpression struct {
	compiled *expression
	limits   Limits
	negated  []path
}

// CompileObjectExpression compiles one expression in ${}. If isCondition is set, it rejects one that can't give a boolean.
func CompileObjectExpression(text string, isCondition bool, limits Limits) (*ObjectExpression, error) {
	source := asExpression(text)
	if source == nil {
		return nil, errors.New("expected one expression in ${}" + bracesHint(text))
	}
	env, err := plainEnvironment()
	if err == nil {
		env, err = env.Extend(cel.Variable(objectVariable, cel.MapType(cel.StringType, cel.DynType)))
	}
	if err != nil {
		return nil, err
	}
	checked, issues := env.Compile(source.Original)
	if issues.Err() != nil {
		return nil, fmt.Errorf("%s (the only variable is %s)", issues.Errors()[0].Message, objectVariable)
	}
	if gives := checked.OutputType(); isCondition && gives.Kind() != cel.BoolKind && gives.Kind() != cel.DynKind {
		return nil, errors.New("expected bool, found " + typeName(gives))
	}
	compiled := &expression{source: source.Original, paths: paths(checked.NativeRep().Expr())}
	if compiled.program, err = newProgram(checked); err != nil {
		return nil, err
	}
	return &ObjectExpression{compiled: compiled, limits: limits, negated: negatedReads(checked.NativeRep().Expr())}, nil
}

// Fields are the paths that the expression reads of the object.
func (e *ObjectExpression) Fields() [][]string { return fieldsOfObject(e.compiled.paths) }

// NegatedFields are those without which the expression reads as if it held, as in !object.spec.skip. It does not hold then.
func (e *ObjectExpression) NegatedFields() [][]string { return fieldsOfObject(e.negated) }

// negatedReads returns none if the expression tests for any field, since its author has thought of absent ones then.
func negatedReads(expr celast.Expr) (negated []path) {
	testsPresence := false
	celast.PreOrderVisit(expr, celast.NewExprVisitor(func(part celast.Expr) {
		switch call := part.AsCall(); call.FunctionName() {
		case operators.In, operators.OptSelect, operators.OptIndex:
			testsPresence = true
		case operators.LogicalNot, operators.NotEquals:
			for _, operand := range call.Args() {
				if operand.Kind() == celast.SelectKind {
					negated = append(negated, paths(operand)...)
				}
			}
		}
		testsPresence = testsPresence || part.AsSelect().IsTestOnly()
	}))
	if testsPresence {
		return nil
	}
	return negated
}

func fieldsOfObject(chains []path) (fields [][]string) {
	for _, chain := range chains {
		if chain.root == objectVariable {
			fields = append(fields, chain.fields())
		}
	}
	return fields
}

// Value returns a JSON value; nil if the expression reads a field that the object lacks. The tenant is charged for the time.
func (e *ObjectExpression) Value(tenant logicalcluster.Name, object *unstructured.Unstructured) (out any, err error) {
	ev := &evaluation{meter: newMeter(e.limits, tenant.String())}
	err = ev.step("", func() error {
		value, err := e.compiled.eval(&scope{evaluation: ev, local: map[string]any{objectVariable: object.Object}})
		switch {
		case err == nil:
			out, _, err = sized(value, nil)
		case isMissing(err):
			return nil
		}
		return err
	})
	if _, isOmitted := out.(sentinels.Omit); isOmitted {
		return nil, err
	}
	return out, err
}

// Holds evaluates a condition. One that reads a field that the object lacks is false.
func (e *ObjectExpression) Holds(tenant logicalcluster.Name, object *unstructured.Unstructured) (bool, error) {
	value, err := e.Value(tenant, object)
	holds, isBool := value.(bool)
	if err == nil && value != nil && !isBool {
		err = errors.New("it gives no bool")
	}
	return holds, err
}
