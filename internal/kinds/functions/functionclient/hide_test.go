package functionclient

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

func TestConnectionDetailsAreSentAndStayOutOfMessages(t *testing.T) {
	s := serve(t, answering(t, `{"results": [{"severity": "SEVERITY_FATAL", "message": "near sesame, c2VzYW1l and 5432"}]}`))
	runner, call := pipeline(t, s)
	call.Details = map[string][]byte{"password": []byte("sesame"), "port": []byte("5432")}
	fails[*engine.FatalError](t, runner, call, "near "+v1alpha1.HiddenValue+", "+v1alpha1.HiddenValue+" and 5432")
	equal(t, s.requests()[0].GetObserved().GetComposite().GetConnectionDetails(), call.Details)
}

func TestAllSecretsOfACallStayOutOfMessages(t *testing.T) {
	runner, call := pipeline(t, serve(t, answering(t, `{
		"desired": {"resources": {"a": {"resource": {"apiVersion": "v1", "kind": "Secret", "stringData": {"a": "desired"}}}}},
		"results": [{"severity": "SEVERITY_FATAL", "message": "near credential required readable observed desired"}]}`)))
	secret := func(value string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: map[string]any{"apiVersion": "v1", "kind": "Secret", "stringData": map[string]any{"a": value}}}
	}
	call.Steps[0].Credentials = map[string]map[string][]byte{"a": {"a": []byte("credential")}}
	call.Steps[0].RequiredResources = map[string][]*unstructured.Unstructured{"a": {secret("required")}}
	call.Reads = map[schema.GroupVersionKind][]*unstructured.Unstructured{{Version: "v1", Kind: "Secret"}: {secret("readable")}}
	call.Children = map[string]*unstructured.Unstructured{"a": secret("observed")}
	fails[*engine.FatalError](t, runner, call, "near (hidden) (hidden) (hidden) (hidden) (hidden)")
}
