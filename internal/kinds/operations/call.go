package operations

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/internal/api/operationspec"
	"go.opendefense.cloud/krop/internal/clients/function"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// What functions get without asking. The first name is Crossplane's.
const (
	watchedResource = "ops.crossplane.io/watched-resource"
	changedResource = v1alpha1.Prefix + "changed-resource"
	runContext      = v1alpha1.Prefix + "run"
)

// maxOutputBytes bounds the outputs of a run. They stay in the history, for each instance.
const maxOutputBytes = 32 << 10

// call runs the pipeline, and puts its outputs and results into the run.
func (a *attempt) call(ctx context.Context) (outcome function.Outcome, _ error) {
	call, err := a.prepare(ctx)
	if err != nil {
		return outcome, err
	}
	err = a.inTurn(ctx, a.op.provider, func() (err error) {
		outcome, err = a.runner.Operate(ctx, call, map[string]any{runContext: map[string]any{
			"name": a.run.Name, "operation": a.op.Name, "time": a.run.Spec.Time.UTC().Format(time.RFC3339), "dryRun": a.run.Spec.DryRun,
		}})
		return err
	})
	for _, desired := range outcome.Objects {
		a.secrets.add(desired.Object)
	}
	a.note(outcome)
	return outcome, err
}

// prepare reads all that the functions may see.
func (a *attempt) prepare(ctx context.Context) (*engine.Call, error) {
	call := &engine.Call{
		Export: v1alpha1.ExportKey{Cluster: a.op.provider}, Consumer: a.op.provider, Reads: map[schema.GroupVersionKind][]*unstructured.Unstructured{},
	}
	if a.instance != nil {
		call.Consumer = keyOf(a.instance).Cluster
	}
	a.secrets.add(a.watched)
	byID := map[string][]*unstructured.Unstructured{}
	for _, read := range a.op.Spec.Reads {
		found, err := a.read(ctx, a.op, read, a.subject)
		if err != nil {
			return nil, err
		}
		a.secrets.add(found...)
		kind := operationspec.KindOf(read.OperationKind)
		byID[read.ID], call.Reads[kind] = found, append(call.Reads[kind], found...)
	}
	for kind, objects := range call.Reads {
		call.Reads[kind] = sortedOnce(objects)
	}
	for _, written := range a.op.Spec.Steps {
		step, err := a.step(written, byID)
		if err != nil {
			return nil, err
		}
		call.Steps = append(call.Steps, step)
	}
	return call, nil
}

// sortedOnce also removes objects that two entries have read.
func sortedOnce(objects []*unstructured.Unstructured) []*unstructured.Unstructured {
	slices.SortFunc(objects, func(a, b *unstructured.Unstructured) int {
		return cmp.Or(cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()), cmp.Compare(a.GetUID(), b.GetUID()))
	})
	return slices.CompactFunc(objects, func(a, b *unstructured.Unstructured) bool { return a.GetUID() == b.GetUID() })
}

func (a *attempt) step(written v1alpha1.OperationStep, read map[string][]*unstructured.Unstructured) (engine.Step, error) {
	step := engine.Step{
		Name: written.Name, Function: written.Function,
		Credentials: map[string]map[string][]byte{}, RequiredResources: map[string][]*unstructured.Unstructured{},
	}
	if written.Input != nil {
		step.Input = written.Input.Raw
	}
	for name, id := range written.Credentials {
		if len(read[id]) == 0 {
			return step, fmt.Errorf("step %q: the Secret %q of spec.reads does not exist", step.Name, id)
		}
		step.Credentials[name] = dataOf(read[id][0])
	}
	for name, id := range written.RequiredResources {
		step.RequiredResources[name] = read[id]
	}
	if main := cmp.Or(a.instance, a.watched); main != nil {
		step.RequiredResources[watchedResource] = []*unstructured.Unstructured{main}
	}
	if a.instance != nil && a.watched != nil {
		step.RequiredResources[changedResource] = []*unstructured.Unstructured{a.watched}
	}
	return step, nil
}

// note replaces the run's results and outputs. An output that is too large is no reason to repeat what the function has done.
func (a *attempt) note(outcome function.Outcome) {
	status := &a.run.Status
	status.Results, status.Outputs = nil, nil
	for _, result := range outcome.Results {
		status.Results = append(status.Results, v1alpha1.RunResult{
			Step: result.Step, Message: a.secrets.text(result.Message), Warning: result.Warning, ForConsumer: result.ForConsumer,
		})
	}
	room := maxOutputBytes
	for _, step := range a.op.Spec.Steps {
		output, has := outcome.Outputs[step.Name]
		if !has {
			continue
		}
		raw, _ := json.Marshal(a.secrets.value(output)) // it has only JSON values
		if len(raw) > room {
			message := fmt.Sprintf("the output is dropped: it has %d bytes, and a run keeps %d", len(raw), maxOutputBytes)
			status.Results = append(status.Results, v1alpha1.RunResult{Step: step.Name, Message: message, Warning: true})
			continue
		}
		room -= len(raw)
		status.Outputs = append(status.Outputs, v1alpha1.RunOutput{Step: step.Name, Output: runtime.RawExtension{Raw: raw}})
	}
}
