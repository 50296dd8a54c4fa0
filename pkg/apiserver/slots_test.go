package apiserver

import (
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"go.opendefense.cloud/krop/pkg/budget"
)

// The clock is simulated, so the wait is the same on a busy machine.
func TestTheWaitOfAChildLeavesItsParentTimeForASecondTry(t *testing.T) {
	const parentsCall = 15 * time.Second
	synctest.Test(t, func(t *testing.T) {
		writes, request := newFairness(budget.Limits{budget.Writes: 1}, nil).writes[0], &route{cluster: "consumer"}
		release, rejection := writes.acquire(t.Context(), request)
		if rejection != nil {
			t.Fatal(rejection)
		}
		defer release()
		began := time.Now()
		if _, rejection := writes.acquire(t.Context(), request); rejection == nil || !apierrors.IsTooManyRequests(rejection) {
			t.Fatalf("got %v, want 429", rejection)
		}
		if waited := time.Since(began); waited == 0 || 2*waited >= parentsCall {
			t.Errorf("it waited %s", waited)
		}
	})
}
