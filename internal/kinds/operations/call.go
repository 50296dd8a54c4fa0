package operations

import (
	"context"
	"encoding/json"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/internal/kinds/operations/operationspec"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/engine"
)

// answer returns the objects of status.writes. Unless they are stored, it calls the functions, and seals their objects in the run.
func (a *attempt) answer(ctx context.Context) (objects []*unstructured.Unstructured, err error) {
	status := &a.run.Status
	if status.Answer != nil {
		objects, err = a.keys.open(a.run.Name, status.Answer)
		a.secrets.AddSecrets(objects...)
		return objects, err
	}
	outcome, err := a.call(ctx)
	if err != nil {
		return nil, err
	}
	planned, err := a.plan.Plan(ctx, outcome.Objects)
	if status.Writes = nil; err != nil || len(planned) == 0 {
		return nil, err
	}
	for _, each := range planned {
		if each.Warning != "" {
			status.Results = append(status.Results, v1alpha1.RunResult{Step: a.op.Spec.Steps[len(a.op.Spec.Steps)-1].Name, Message: a.secrets.Text(each.Warning), Warning: true})
		}
		if each.Write.Action == v1alpha1.WriteCreate {
			v1alpha1.Annotate(each.Object, v1alpha1.AnnotationRunWrite, a.keys.hash(string(a.plan.UID)+engine.HashOf(each.Object.Object)))
		}
		status.Writes, objects = append(status.Writes, each.Write), append(objects, each.Object)
	}
	status.Answer, err = a.keys.seal(a.run.Name, objects, a.Limits)
	return objects, err
}

// call runs the pipeline, and puts its outputs and results into the run.
func (a *attempt) call(ctx context.Context) (outcome functionclient.Outcome, _ error) {
	call, err := a.plan.Call(ctx)
	if err != nil {
		return outcome, err
	}
	a.secrets.AddSecrets(a.plan.Watched)
	a.secrets.AddSecrets(call.Reads[operationspec.SecretKind]...)
	// The runner would give up on the pipeline while slow calls have all of the provider's slots.
	release, err := a.calls.Acquire(ctx, a.op.provider, a.Limits.Of(budget.FunctionCalls))
	if err != nil {
		return outcome, err
	}
	defer release()
	outcome, err = a.runner.Operate(ctx, call, a.plan.Context())
	for _, desired := range outcome.Objects {
		a.secrets.AddSecrets(desired.Object)
	}
	a.note(outcome)
	return outcome, err
}

// note replaces the run's results and outputs. An output that is too large is no reason to repeat what the function has done.
func (a *attempt) note(outcome functionclient.Outcome) {
	status := &a.run.Status
	status.Results, status.Outputs = nil, nil
	for _, result := range outcome.Results {
		status.Results = append(status.Results, v1alpha1.RunResult{
			Step: result.Step, Message: a.secrets.Text(result.Message), Warning: result.Warning, ForConsumer: result.ForConsumer,
		})
	}
	size := 0
	for _, step := range a.op.Spec.Steps {
		output, has := outcome.Outputs[step.Name]
		if !has {
			continue
		}
		raw, _ := json.Marshal(redactOutput(&a.secrets, output)) // it has only JSON values
		if err := a.Limits.Check(budget.RunOutputBytes, size+len(raw)); err != nil {
			message := "the output is dropped: " + err.Error()
			status.Results = append(status.Results, v1alpha1.RunResult{Step: step.Name, Message: message, Warning: true})
			continue
		}
		size += len(raw)
		status.Outputs = append(status.Outputs, v1alpha1.RunOutput{Step: step.Name, Output: runtime.RawExtension{Raw: raw}})
	}
}
