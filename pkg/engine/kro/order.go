package kro

import (
	"cmp"
	"slices"

	celast "github.com/google/cel-go/common/ast"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/common/types/traits"
	"github.com/google/cel-go/interpreter"
)

// inKeyOrder is a function that authors can't write. It marks the range of a loop.
const inKeyOrder = "@inKeyOrder"

// markRanges puts the range of each loop into a call of inKeyOrder. CEL iterates maps in random order, so a list that is made of one
// would change at each pass. All macros are such loops. The functions that make a text of a map sort its keys themselves.
func markRanges(checked *celast.AST) {
	factory, id := celast.NewExprFactory(), celast.MaxID(checked)
	celast.PostOrderVisit(checked.Expr(), celast.NewExprVisitor(func(e celast.Expr) {
		if e.Kind() != celast.ComprehensionKind {
			return
		}
		id++
		loop := e.AsComprehension()
		e.SetKindCase(factory.NewComprehensionTwoVar(e.ID(), factory.NewCall(id, inKeyOrder, loop.IterRange()),
			loop.IterVar(), loop.IterVar2(), loop.AccuVar(), loop.AccuInit(), loop.LoopCondition(), loop.LoopStep(), loop.Result()))
	}))
}

// orderRanges implements inKeyOrder. An ordinary function could not reach the meter.
func orderRanges(step interpreter.InterpretableV2) (interpreter.InterpretableV2, error) {
	if call, ok := step.(interpreter.InterpretableCall); ok && call.Function() == inKeyOrder {
		return &orderedRange{call.Args()[0]}, nil
	}
	return step, nil
}

// orderedRange is the range of a loop. A map costs one unit per key, also if the loop ends early.
type orderedRange struct{ interpreter.InterpretableV2 }

// Exec implements interpreter.InterpretableV2.
func (r *orderedRange) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	value := r.InterpretableV2.Exec(frame)
	mapping, ok := value.(traits.Mapper)
	if !ok {
		return value
	}
	meterOf(frame).spend(size(mapping) / elementSize)
	return orderedMap{mapping}
}

// Eval implements interpreter.Interpretable.
func (r *orderedRange) Eval(vars interpreter.Activation) ref.Val {
	return r.Exec(interpreter.AsFrame(vars))
}

// orderedMap is iterated in key order. It hides traits.Foldable, so that loops with two variables use its iterator too.
type orderedMap struct{ traits.Mapper }

// Iterator implements traits.Iterable.
func (m orderedMap) Iterator() traits.Iterator {
	return types.NewRefValList(types.DefaultTypeAdapter, sortedKeys(m.Mapper)).Iterator()
}

func sortedKeys(mapping traits.Mapper) []ref.Val {
	keys := make([]ref.Val, 0, size(mapping)/elementSize)
	for it := mapping.Iterator(); it.HasNext() == types.True; {
		keys = append(keys, it.Next())
	}
	slices.SortFunc(keys, compareKeys)
	return keys
}

// compareKeys orders by type, then by value. All types that CEL specifies for keys have an order.
func compareKeys(a, b ref.Val) int {
	byType := cmp.Compare(a.Type().TypeName(), b.Type().TypeName())
	comparer, ok := a.(traits.Comparer)
	if byType != 0 || !ok {
		return byType
	}
	byValue, _ := comparer.Compare(b).(types.Int)
	return int(byValue)
}
