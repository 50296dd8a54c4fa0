package kro

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"
	"github.com/kubernetes-sigs/kro/pkg/cel/sentinels"
	"github.com/kubernetes-sigs/kro/pkg/graph"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// expression is a compiled expression. Immutable.
type expression struct {
	program cel.Program
	// source is the expression as written.
	source string
	// references are the variables that it reads: resources, schema, forEach variables, each, runtime.
	references []string
	// paths are its chains of selections, which explain errors.
	paths []path
	// uses bound what it can read.
	uses []variableUse
	// optional are the resources that it reads as none if they are left out.
	optional []v1alpha1.NodeID
	// givesReady says that it makes a condition with the literal type Ready.
	givesReady bool
}

// newProgram makes a program of a checked expression. It is made in the environment that has no types: a program holds on
// to its environment, and evaluation needs none.
func newProgram(checked *cel.Ast) (cel.Program, error) {
	env, err := plainEnvironment()
	if err != nil {
		return nil, err
	}
	markRanges(checked.NativeRep())
	return env.Program(checked, append([]cel.ProgramOption{cel.CustomDecoratorV2(orderRanges)}, metering...)...)
}

// eval evaluates the expression. The error is CEL's or that of a budget.
func (e *expression) eval(scope *scope) (ref.Val, error) {
	meter := &scope.evaluation.meter
	meter.next()
	value, _, err := e.program.Eval(scope.withNone(e))
	var stopped interpreter.EvalCancelledError
	if errors.As(err, &stopped) {
		return nil, meter.stopped
	}
	return value, err
}

// missingWords are parts of CEL's errors about missing values.
var missingWords = []string{"no such key", "no such field", "no such attribute", "index out of bounds"}

func isMissing(err error) bool {
	return slices.ContainsFunc(missingWords, func(words string) bool { return strings.Contains(err.Error(), words) })
}

// ofNull are parts of CEL's errors about operations on null, among others.
var ofNull = []string{"types.Null", "no such overload"}

func mayBeOfNull(err error) bool {
	return slices.ContainsFunc(ofNull, func(words string) bool { return strings.Contains(err.Error(), words) })
}

// scope has the variables of an expression: the instance, observed resources, and local ones.
type scope struct {
	evaluation *evaluation
	local      map[string]any
}

// ResolveName implements cel.Activation.
func (s *scope) ResolveName(name string) (any, bool) {
	if value, ok := s.local[name]; ok {
		return value, true
	}
	return s.evaluation.resolve(name)
}

// Parent implements cel.Activation.
func (s *scope) Parent() cel.Activation { return nil }

// boolean returns the value of a condition. As in kro, an absent optional value is false.
func boolean(value ref.Val) (bool, error) {
	out, _, err := sized(value, nil)
	switch v := out.(type) {
	case bool:
		return v, nil
	case nil, sentinels.Omit:
		return false, err
	default:
		return false, fmt.Errorf("it gives %s, expected bool", value.Type().TypeName())
	}
}

var _ engine.Graph = (*compiledGraph)(nil)

// instanceFields returns the fields of the instance that the expression reads, directly or through forEach variables of its
// node. The node is nil for expressions of the status.
func (e *expression) instanceFields(n *node) []string {
	var out []string
	for _, chain := range e.paths {
		if chain.root == graph.SchemaVarName {
			if field := chain.String(); field != "" {
				out = append(out, field)
			}
			continue
		}
		if list := n.listOf(chain.root); list != nil {
			out = append(out, list.instanceFields(nil)...)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
