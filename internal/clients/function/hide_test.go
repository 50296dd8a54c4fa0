package function

import (
	"testing"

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
