package functionclient

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/types/known/structpb"

	"go.opendefense.cloud/krop/pkg/engine"
)

// OperationMarker replaces the values of Secrets in the messages and outputs of operations.
const OperationMarker = "(secret)"

// Outcome is what the steps of an operation have returned.
type Outcome struct {
	Objects map[string]engine.DesiredObject
	Results []engine.StepResult
	// Outputs are those of the steps that have one, by the name of the step.
	Outputs map[string]map[string]any
}

// Operate runs the steps of an operation. They get no observed state, and the first one gets this context. The error is like that of Run.
// With an error, the outcome has the results and outputs so far.
func (r *Runner) Operate(ctx context.Context, call *engine.Call, initial map[string]any) (Outcome, error) {
	outcome := Outcome{Outputs: map[string]map[string]any{}}
	given, err := structpb.NewStruct(initial)
	if err != nil {
		return outcome, fmt.Errorf("the context can't be sent: %w", err)
	}
	p := &run{Runner: r, call: call, desired: &fnv1.State{}, context: given, observed: []byte{}, marker: OperationMarker}
	for _, step := range call.Steps {
		err := p.operate(ctx, step, outcome.Outputs)
		if outcome.Results = p.answer.Results; err != nil {
			return outcome, stepError(step, err)
		}
	}
	if err := readDesired(&fnv1.State{Resources: p.desired.GetResources()}, &p.answer); err != nil {
		return outcome, &engine.BadAnswerError{Message: err.Error()}
	}
	outcome.Objects = p.answer.Objects
	return outcome, nil
}

func (p *run) operate(ctx context.Context, step engine.Step, outputs map[string]map[string]any) error {
	began := time.Now()
	last, calls, err := p.converse(ctx, step)
	if p.Trace != nil {
		p.Trace(p.traceOf(step, last.RunFunctionResponse, calls, time.Since(began)))
	}
	if err != nil {
		return p.inWordsOfOperations(last, err)
	}
	p.desired, p.context = last.GetDesired(), last.GetContext()
	p.addResults(step, last.GetResults())
	if last.GetOutput() != nil {
		output, err := objectOf(last.GetOutput())
		if err != nil {
			return fmt.Errorf("its output: %w", err)
		}
		outputs[step.Name] = output
	}
	if fatal := last.fatal(); fatal != nil {
		return &engine.FatalError{Step: step.Name, Message: fatalMessage(fatal)}
	}
	return nil
}

// inWordsOfOperations replaces the advice for blueprints if a step has asked for a kind that is not read.
func (p *run) inWordsOfOperations(last reply, err error) error {
	for _, asked := range []map[string]*fnv1.ResourceSelector{extraResources(last.GetRequirements()), last.GetRequirements().GetResources()} {
		for _, name := range slices.Sorted(maps.Keys(asked)) {
			if _, isRead := p.call.Reads[kindOf(asked[name])]; !isRead {
				return fmt.Errorf("it asks for %s: add that kind to spec.reads", text(asked[name].GetApiVersion()+" "+asked[name].GetKind()))
			}
		}
	}
	return err
}
