package compose_test

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

func TestANestedInstanceThatOthersBlockIsTriedOnce(t *testing.T) {
	for cause, want := range map[string]int32{string(v1alpha1.CauseTypeCanWait): 1, "Other": 4} {
		f := newFixture(t, keyed, spec("key", "k"))
		var creates atomic.Int32
		f.consumerProxy.Fail(func(response http.ResponseWriter, r *http.Request) bool {
			if r.Method != http.MethodPost {
				return false
			}
			creates.Add(1)
			response.Header().Set("Content-Type", "application/json")
			response.WriteHeader(http.StatusConflict)
			fmt.Fprintf(response, `{"kind":"Status","apiVersion":"v1","status":"Failure","reason":"Conflict","code":409,
				"message":"a name is taken","details":{"causes":[{"reason":%q}]}}`, cause)
			return true
		})
		if _, err := f.composer.Preflight(t.Context(), f.request()); !apierrors.IsConflict(err) || creates.Load() != want {
			t.Errorf("with the cause %s, %d dry runs gave %v", cause, creates.Load(), err)
		}
	}
}
