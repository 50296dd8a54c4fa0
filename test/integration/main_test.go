package integration

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

// bed is what all tests of the package run in, but those that say otherwise.
var bed *fixture.Bed

// checkout is the root of the repository.
var checkout string

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{Workloads: true, AuditHost: true, AuditNamespace: countedNamespace, PlainWorkspaces: true, KropFlags: []string{"--resync=1h"}},
		Prepare: func(context.Context) (err error) {
			checkout, err = filepath.Abs("../..")
			return err
		},
		Check: func(ctx context.Context) error { return errors.Join(settled(ctx), idle()) },
	}.Run(m, &bed))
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

// alone is for tests that stop or disturb a server, or that need everything else to be quiet. They don't call t.Parallel, so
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
