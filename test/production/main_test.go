package production

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// bootTimeout is for seven servers on a busy machine with two cores.
const bootTimeout = 5 * time.Minute

// started is the test bed, nil if no test has needed one.
var started *testbed.Bed

var start = sync.OnceValue(func() (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), bootTimeout)
	defer cancel()
	started, err = testbed.Start(ctx, testbed.Options{Topology: testbed.Sharded, SeparateVirtualWorkspaces: true, HostInKCP: true, RedirectWatches: true, Progress: os.Stderr})
	return err
})

// theBed is the test bed of all tests.
func theBed(t *testing.T) *testbed.Bed {
	t.Helper()
	must(t, start())
	return started
}

func TestMain(m *testing.M) {
	code := m.Run()
	if started != nil {
		if err := started.Stop(); err != nil {
			fmt.Fprintln(os.Stderr, "the test bed did not end in order:", err)
			code = 1
		}
	}
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
