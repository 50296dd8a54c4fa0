package functionclient

import (
	"encoding/json"
	"errors"
	"fmt"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"google.golang.org/protobuf/proto"

	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// autoReady answers in place of function-auto-ready. It marks the objects that exist and are ready, unless an earlier step has decided.
func (p *run) autoReady(step engine.Step) (reply, error) {
	if err := checkAutoReadyInput(step.Input); err != nil {
		return reply{}, err
	}
	desired := p.desired
	if p.Trace != nil { // which shows the state before
		desired = proto.CloneOf(desired)
	}
	for key, resource := range desired.GetResources() {
		if child := p.call.Children[key]; child != nil && verdictOf(resource) == engine.VerdictNone && composite.IsAutoReady(child) {
			resource.Ready = fnv1.Ready_READY_TRUE
		}
	}
	return reply{RunFunctionResponse: &fnv1.RunFunctionResponse{Desired: desired, Context: p.context}}, nil
}

// checkAutoReadyInput rejects the checks that function-auto-ready has behind a feature gate. Ignoring them could report a broken child as ready.
func checkAutoReadyInput(raw []byte) error {
	if raw == nil {
		return nil
	}
	var input struct {
		CELHealthCheckCustomization     map[string]string
		CELHealthCheckCustomizationFrom string
	}
	if err := json.Unmarshal(raw, &input); err != nil {
		return fmt.Errorf("the step's input can't be read: %w", err)
	}
	if len(input.CELHealthCheckCustomization) > 0 || input.CELHealthCheckCustomizationFrom != "" {
		return errors.New("health checks in CEL are not built in: use readyWhen, or run function-auto-ready as a Function of another name")
	}
	return nil
}
