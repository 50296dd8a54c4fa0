package offerings

import (
	"os"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// patience is many times what an event takes on a busy machine, and longer than krop's longest pause between two tries.
const patience = 2 * time.Minute

var (
	bed       *fixture.Bed
	consumers = []testbed.User{testbed.Consumer, testbed.Consumer2}
)

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{Workloads: true, Operators: true, Sessions: true, ContainerLogs: containerLogs, KropFlags: []string{"--resync=1h"}},
		Settles: true,
	}.Run(m, &bed))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var eventually = poll.Within(patience).Succeeds
