package gc_test

import (
	"testing"

	"go.opendefense.cloud/krop/pkg/gc"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

func previousHost(t *testing.T) *planetest.Server {
	t.Helper()
	started = true
	server, err := apiServer()
	if err != nil {
		t.Fatal(err)
	}
	return server
}

func TestAMoveKeepsDataAndItsOwnersOnThePreviousHost(t *testing.T) {
	gc.CheckMoveToAnotherCluster(t, previousHost(t))
}

func TestAMoveDeletesNothingIfBothHostsMayBeOneCluster(t *testing.T) {
	gc.CheckMoveWithinOneCluster(t, previousHost(t))
}
