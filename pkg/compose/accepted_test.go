package compose_test

import (
	"net/http"
	"testing"

	"go.opendefense.cloud/krop/pkg/compose"
)

func TestADenialIsTriedAgainIfTheClaimIsAccepted(t *testing.T) {
	for missing, wantsRetry := range map[unaccepted]bool{"configmaps": false, "secrets": true} {
		f := newFixture(t, keyed, spec("key", "k"))
		f.write()
		f.consumerProxy.Fail(func(response http.ResponseWriter, _ *http.Request) bool {
			response.Header().Set("Content-Type", "application/json")
			response.WriteHeader(http.StatusForbidden)
			_, _ = response.Write([]byte(`{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Forbidden","code":403,
				"message":"configmaps is forbidden: User \"krop\" cannot get resource \"configmaps\" in API group \"\": access denied"}`))
			return true
		})
		request := f.request()
		request.Stored = true
		result, err := compose.New(f.planes, missing).Apply(t.Context(), request, f.store)
		if err != nil {
			t.Fatal(err)
		}
		if (result.Err != nil) != wantsRetry {
			t.Errorf("without the claim on %s, the error to retry is %v", missing, result.Err)
		}
	}
}
