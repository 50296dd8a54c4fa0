package kro

import (
	"sync"

	"github.com/google/cel-go/cel"
	"github.com/google/cel-go/common/functions"
	"github.com/google/cel-go/common/operators"
	"github.com/google/cel-go/common/types"
	"github.com/google/cel-go/common/types/ref"
	"github.com/google/cel-go/interpreter"
	krocel "github.com/kubernetes-sigs/kro/pkg/cel"
)

// metering makes a program count what it does.
var metering = []cel.ProgramOption{cel.CustomDecoratorV2(metered)}

// metered makes steps pay before they run: calls, making lists and maps, and loops, so that all of them end.
func metered(step interpreter.InterpretableV2) (interpreter.InterpretableV2, error) {
	switch s := step.(type) {
	case interpreter.InterpretableCall:
		return meteredCall(s)
	case interpreter.InterpretableConstructor:
		return &fixedCost{s, 1 + len(s.InitVals())}, nil
	case interpreter.InterpretableConst:
		if s.Value() == types.True { // the condition of a loop that has none
			return &fixedCost{s, 1}, nil
		}
	}
	return step, nil
}

func meteredCall(call interpreter.InterpretableCall) (interpreter.InterpretableV2, error) {
	if err := checkPattern(call); err != nil {
		return nil, err
	}
	price := prices[call.Function()]
	if price == nil {
		return &fixedCost{call, 1}, nil
	}
	operation, err := operationOf(call)
	if err != nil {
		return nil, err
	}
	if operation == nil {
		return &fixedCost{call, 1}, nil
	}
	priced := pricedCall{call: call, args: call.Args(), price: price, operation: operation}
	if call.Function() == searchAll {
		return newSearch(priced)
	}
	return &priced, nil
}

// fixedCost is a step that costs the same whatever it is given.
type fixedCost struct {
	interpreter.InterpretableV2
	cost int
}

// Exec implements interpreter.InterpretableV2.
func (f *fixedCost) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	meterOf(frame).spend(f.cost)
	return f.InterpretableV2.Exec(frame)
}

// Eval implements interpreter.Interpretable.
func (f *fixedCost) Eval(vars interpreter.Activation) ref.Val {
	return f.Exec(interpreter.AsFrame(vars))
}

// pricedCall is a call whose cost depends on its arguments. It doesn't implement InterpretableCall: CEL would replace calls
// with a constant regular expression by ones that pay nothing.
type pricedCall struct {
	call      interpreter.InterpretableCall
	args      []interpreter.InterpretableV2
	price     func(args []ref.Val) int
	operation functions.FunctionOp
}

// ID implements interpreter.Interpretable.
func (c *pricedCall) ID() int64 { return c.call.ID() }

// Exec implements interpreter.InterpretableV2.
func (c *pricedCall) Exec(frame *interpreter.ExecutionFrame) ref.Val {
	meter := meterOf(frame)
	args := meter.pushArgs(len(c.args))
	defer meter.popArgs(len(args))
	if failed := c.evaluate(frame, args); failed != nil {
		return failed
	}
	cost := c.price(args)
	if cost > maxValue {
		// Computing the price has taken time too.
		meter.spend(1 + maxValue/bytesPerUnit)
		return types.NewErr("%s: %w", c.call.Function(), tooLarge(cost))
	}
	meter.spend(1 + cost/bytesPerUnit)
	return types.LabelErrNode(c.ID(), c.operation(args...))
}

// evaluate fills args with the values of the arguments, or returns the first error among them.
func (c *pricedCall) evaluate(frame *interpreter.ExecutionFrame, args []ref.Val) (failed ref.Val) {
	for i, arg := range c.args {
		args[i] = arg.Exec(frame)
		if types.IsUnknownOrError(args[i]) {
			return args[i]
		}
	}
	return nil
}

// Eval implements interpreter.Interpretable.
func (c *pricedCall) Eval(vars interpreter.Activation) ref.Val {
	return c.Exec(interpreter.AsFrame(vars))
}

// operationOf returns the function that implements the call; nil if there is none that can be called from here.
func operationOf(call interpreter.InterpretableCall) (functions.FunctionOp, error) {
	switch call.Function() {
	case operators.Equals:
		return func(args ...ref.Val) ref.Val { return types.Equal(args[0], args[1]) }, nil
	case operators.NotEquals:
		return func(args ...ref.Val) ref.Val { return types.Bool(types.Equal(args[0], args[1]) != types.True) }, nil
	}
	bound, err := implementations()
	if err != nil {
		return nil, err
	}
	// If the overload depends on the types at run time, the function itself selects it.
	for _, name := range []string{call.OverloadID(), call.Function()} {
		if overload, found := bound.FindOverload(name); found {
			return operation(call.Function(), overload), nil
		}
	}
	return nil, nil
}

// implementations are the functions behind all priced calls.
var implementations = sync.OnceValues(func() (interpreter.Dispatcher, error) {
	env, err := cel.NewEnv(krocel.BaseDeclarations()...)
	if err != nil {
		return nil, err
	}
	out := interpreter.NewDispatcher()
	for name, function := range env.Functions() {
		if prices[name] == nil {
			continue
		}
		bindings, err := function.Bindings()
		if err == nil {
			err = out.Add(bindings...)
		}
		if err != nil {
			return nil, err
		}
	}
	return out, nil
})

// operation calls an implementation as CEL's interpreter does.
func operation(name string, bound *functions.Overload) functions.FunctionOp {
	return func(args ...ref.Val) ref.Val {
		if bound.OperandTrait != 0 && !args[0].Type().HasTrait(bound.OperandTrait) {
			return types.NewErr("no such overload: %s", name)
		}
		switch {
		case len(args) == 1 && bound.Unary != nil:
			return bound.Unary(args[0])
		case len(args) == 2 && bound.Binary != nil:
			return bound.Binary(args[0], args[1])
		case bound.Function != nil:
			return bound.Function(args...)
		default:
			return types.NewErr("no such overload: %s", name)
		}
	}
}
