// Package functionclient runs pipelines of composition functions, with the gRPC protocol of Crossplane. Runner.Run calls the steps of an
// engine.Call one after the other, and repeats a step until it has what it asks for. It is the only package that knows the protocol.
//
// Functions are code of tenants. Their time, the size of their answers and their texts are bounded, and no error for a consumer has an address.
package functionclient

import (
	"context"
	"errors"
	"fmt"
	"time"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/types/known/structpb"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// Connections finds the functions that steps name.
type Connections interface {
	// Connection returns a connection that the caller doesn't close. The error is a *Problem in words for consumers.
	Connection(ctx context.Context, key v1alpha1.FunctionKey) (*Connection, error)
}

// Static has the same functions for all workspaces, by name.
type Static map[string]*Connection

// Connection implements Connections.
func (s Static) Connection(_ context.Context, key v1alpha1.FunctionKey) (*Connection, error) {
	if connection := s[key.Name]; connection != nil {
		return connection, nil
	}
	return nil, unreachable("its address is not known", nil)
}

// Runner runs pipelines. It is safe for concurrent use, and must not be copied or changed once it is used.
type Runner struct {
	Functions Connections
	Limits    budget.Limits
	// Cache may be nil.
	Cache *Cache
	// Trace is called after each step, also after one that fails. May be nil.
	Trace func(StepTrace)

	slots slots
}

// run is one run of a pipeline.
type run struct {
	*Runner
	call *engine.Call
	// desired and context are those of the last step.
	desired *fnv1.State
	context *structpb.Struct
	// observed is the encoded part of the request that all steps share; nil until a step has been sent.
	observed []byte
	answer   engine.Answer
	// marker replaces the values of Secrets in messages; empty for the default.
	marker string
}

// Run implements compose.Functions. The error is an *engine.FatalError, an *engine.BadAnswerError or an *engine.UnavailableError.
func (r *Runner) Run(ctx context.Context, call *engine.Call) (*engine.Answer, error) {
	p := &run{Runner: r, call: call, desired: &fnv1.State{}, context: &structpb.Struct{}}
	var name string
	for _, step := range call.Steps {
		name = step.Name
		if err := p.runStep(ctx, step); err != nil {
			return nil, stepError(step, err)
		}
	}
	if err := readDesired(p.desired, &p.answer); err != nil {
		return nil, &engine.BadAnswerError{Step: name, Message: err.Error()}
	}
	answer := p.answer // without the run, which is large
	return &answer, nil
}

func (p *run) runStep(ctx context.Context, step engine.Step) error {
	began := time.Now()
	last, calls, err := p.converse(ctx, step)
	if p.Trace != nil {
		p.Trace(p.traceOf(step, last.RunFunctionResponse, calls, time.Since(began)))
	}
	if err != nil {
		return err
	}
	if fatal := last.fatal(); fatal != nil {
		return &engine.FatalError{Step: step.Name, Message: fatalMessage(fatal)}
	}
	p.desired, p.context = last.GetDesired(), last.GetContext()
	p.addResults(step, last.GetResults())
	p.addConditions(step, last.GetConditions())
	return nil
}

// converse calls a step until it asks for nothing new. With an error, last is the answer before it, if any.
func (p *run) converse(ctx context.Context, step engine.Step) (last reply, calls int, _ error) {
	if step.BuiltIn {
		answer, err := p.autoReady(step)
		return answer, 0, err
	}
	connection, err := p.Functions.Connection(ctx, v1alpha1.FunctionKey{Cluster: p.call.Export.Cluster, Name: step.Function})
	if err != nil {
		count(reply{}, ProblemOf(err))
		return last, 0, ProblemOf(err)
	}
	request, err := p.firstRequest(step)
	if err != nil {
		return last, 0, err
	}
	for calls = 1; ; calls++ {
		asked := last.GetRequirements()
		if err := p.provide(request, step, asked); err != nil {
			return last, calls - 1, err
		}
		next, err := p.redacted(p.exchange(ctx, connection, request))
		if count(next, err); err != nil {
			connection.report(p.call, step, err)
			return last, calls, err
		}
		if last = next; last.ttl > 0 && (p.answer.TTL == 0 || last.ttl < p.answer.TTL) {
			p.answer.TTL = last.ttl
		}
		if last.fatal() != nil || sameRequirements(asked, last.GetRequirements()) {
			return last, calls, nil
		}
		if calls >= p.Limits.Of(budget.FunctionRounds) {
			return last, calls, fmt.Errorf("it keeps asking for other resources: %w", p.Limits.More(budget.FunctionRounds))
		}
		request.Context = last.GetContext()
	}
}

// stepError says whether trying again may help.
func stepError(step engine.Step, err error) error {
	if fatal, ok := errors.AsType[*engine.FatalError](err); ok {
		return fatal
	}
	problem, ok := errors.AsType[*Problem](err)
	if !ok {
		return &engine.BadAnswerError{Step: step.Name, Message: fmt.Sprintf("function %q: %v", step.Function, err)}
	}
	if problem.Cause != nil {
		err = fmt.Errorf("%w: %s", problem, text(problem.Cause.Error()))
	}
	return &engine.UnavailableError{Step: step.Name, Message: fmt.Sprintf("function %q is unavailable: %s", step.Function, problem.Message), Cause: err}
}
