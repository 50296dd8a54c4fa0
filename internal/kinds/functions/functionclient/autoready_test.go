package functionclient

import (
	"testing"

	fnv1 "github.com/crossplane/function-sdk-go/proto/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/engine"
)

func TestAutoReadyRunsAtItsPlaceAndKeepsEarlierVerdicts(t *testing.T) {
	last := serve(t, answering(t, "{}"))
	runner, call := pipeline(t, serve(t, answering(t, `{"desired": {"resources": {"open": {}, "absent": {}, "denied": {"ready": "READY_FALSE"}}}}`)), last)
	secret := object(t, `{"apiVersion": "v1", "kind": "Secret"}`)
	call.Children = map[string]*unstructured.Unstructured{"open": secret, "denied": secret}
	call.Steps = []engine.Step{call.Steps[0], {Name: "ready", Function: "auto-ready", BuiltIn: true}, call.Steps[1]}
	mustRun(t, runner, call)
	for key, want := range map[string]fnv1.Ready{"open": fnv1.Ready_READY_TRUE, "absent": fnv1.Ready_READY_UNSPECIFIED, "denied": fnv1.Ready_READY_FALSE} {
		equal(t, last.requests()[0].GetDesired().GetResources()[key].GetReady(), want)
	}

	call.Steps[1].Input = []byte(`{"celHealthCheckCustomizationFrom": "checks"}`)
	fails[*engine.BadAnswerError](t, runner, call, "readyWhen")
}
