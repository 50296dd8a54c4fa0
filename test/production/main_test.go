package production

import (
	"context"
	"fmt"
	"os"
	"sync"
	"testing"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

// started is the test bed, nil if no test has needed one.
var started *fixture.Bed

var start = sync.OnceValue(func() (err error) {
	started, err = fixture.Boot(context.Background(), testbed.Options{Topology: testbed.Sharded, HostInKCP: true, RedirectWatches: true, Progress: os.Stderr})
	return err
})

// theBed is the test bed of all tests.
func theBed(t *testing.T) *fixture.Bed {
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
