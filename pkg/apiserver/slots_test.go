package apiserver

import (
	"net/http"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apiserver/pkg/authentication/user"
	"k8s.io/apiserver/pkg/endpoints/request"

	"go.opendefense.cloud/krop/pkg/budget"
)

func TestOnlySomeBodiesWaitForMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writes := newFairness(budget.Limits{budget.BodyBytes: bodyShares * requestBytes}, nil, nil).writes[0]
		shard := request.WithUser(t.Context(), &caller{Info: &user.DefaultInfo{}, trust: trustShard})
		receive := func() (func(), *apierrors.StatusError) {
			return writes.receive(shard, &route{cluster: "consumer", body: &body{ReadCloser: http.NoBody}})
		}
		release, rejection := receive()
		if rejection != nil {
			t.Fatal(rejection)
		}
		var waiting sync.WaitGroup
		for range maxWaitingBodies {
			waiting.Go(func() {
				if release, rejection := receive(); rejection != nil {
					t.Error(rejection)
				} else {
					release()
				}
			})
		}
		synctest.Wait()
		began := time.Now()
		if _, rejection := receive(); rejection == nil || !apierrors.IsTooManyRequests(rejection) || time.Since(began) > 0 {
			t.Errorf("got %v after %s, want 429 at once", rejection, time.Since(began))
		}
		release()
		waiting.Wait()
	})
}

// The clock is simulated, so the wait is the same on a busy machine.
func TestTheWaitOfAChildLeavesItsParentTimeForASecondTry(t *testing.T) {
	const parentsCall = 15 * time.Second
	synctest.Test(t, func(t *testing.T) {
		writes, request := newFairness(budget.Limits{budget.Writes: 1}, nil, nil).writes[0], &route{cluster: "consumer"}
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

func TestFloodsLeaveSlotsToASmallTenant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		writes := newFairness(nil, nil, nil).writes[0]
		var releases []func()
		flood := func(cluster logicalcluster.Name) (running int) {
			for ; ; running++ {
				release, rejection := writes.acquire(t.Context(), &route{cluster: cluster})
				if rejection != nil {
					return running
				}
				releases = append(releases, release)
			}
		}
		for round := range 2 { // the second one shows that no slot was lost
			got := [...]int{flood("a"), flood("b"), flood("c"), flood("d"), flood("e"), flood("small")}
			if want := [...]int{50, 50, 50, 33, 2, 2}; got != want {
				t.Errorf("round %d: %v writes run, want %v", round, got, want)
			}
			for _, release := range releases {
				release()
			}
			releases = nil
		}
	})
}
