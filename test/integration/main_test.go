package integration

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

// bootTimeout is for kcp, the host and krop on a busy machine with two cores.
const bootTimeout = 5 * time.Minute

// bed is what all tests of the package run in, but those that say otherwise.
var bed *testbed.Bed

// checkout is the root of the repository.
var checkout string

func TestMain(m *testing.M) {
	code, err := boot(m)
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

// boot runs the tests in a test bed and ends it.
func boot(m *testing.M) (code int, err error) {
	if checkout, err = filepath.Abs("../.."); err != nil {
		return 1, err
	}
	if flag.Parse(); !strings.Contains(flag.Lookup("test.run").Value.String(), "TestLong") { // long tests mostly wait
		if err := testbed.RunFewAtOnce(); err != nil {
			return 1, err
		}
	}
	ctx, cancel := context.WithTimeout(context.Background(), bootTimeout)
	defer cancel()
	options := testbed.Options{Workloads: true, AuditHost: true, AuditNamespace: countedNamespace, PlainWorkspaces: true, KropFlags: []string{"--resync=1h"}, Progress: os.Stderr}
	if bed, err = testbed.Start(ctx, options); err != nil {
		return 1, err
	}
	defer func() {
		if stopped := bed.Stop(); err == nil {
			err = stopped
		}
	}()
	if code = m.Run(); code != 0 {
		return code, nil
	}
	if err := settled(context.Background()); err != nil {
		return 1, err
	}
	return 0, idle()
}

// settled waits until krop check finds nothing, and says what still differs after a while.
func settled(ctx context.Context) error {
	if _, err := bed.Settled(ctx); err != nil {
		return err
	}
	return theNeighbour.unharmed(ctx)
}

// unsettled is set once a test has left something behind. Later tests are not checked: they would fail for its sake.
var unsettled bool

// alone is for tests that stop or disturb a server, or that need everything else to be quiet. They don't call amongOthers, so
// Go runs them one after another, before all others. krop check runs after each of them, and once after all others.
func alone(t *testing.T) {
	t.Helper()
	t.Cleanup(func() {
		if t.Failed() || unsettled {
			return
		}
		if err := settled(context.Background()); err != nil { // the test's own context has ended
			unsettled = true
			t.Error(err)
		}
	})
}
