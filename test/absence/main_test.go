package absence

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// patience is many times what an event takes on a busy machine, and longer than krop's longest pause between two tries.
const patience = 90 * time.Second

var bed *fixture.Bed

func TestMain(m *testing.M) {
	os.Exit(fixture.Suite{
		Options: testbed.Options{HostInKCP: true, KropFlags: []string{"--resync=1h"}},
	}.Run(m, &bed))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

var eventually = poll.Within(patience).Passes

// whileDown stops krop, does something, and starts krop with more flags, which hold until the test ends.
func whileDown(t *testing.T, do func(), flags ...string) {
	t.Helper()
	must(t, bed.Krop.Stop())
	defer func() { must(t, bed.Krop.Start(context.Background(), testbed.WithFlags(flags...))) }()
	if len(flags) > 0 {
		t.Cleanup(func() { whileDown(t, func() {}) })
	}
	do()
}

// backUp copies the data of a stopped server, and returns a function that puts the copy in its place.
func backUp(t *testing.T, server string) (restore func()) {
	t.Helper()
	data, copied := filepath.Join(bed.Dir(), "data", server), filepath.Join(t.TempDir(), server)
	must(t, exec.Command("cp", "-a", data, copied).Run())
	return func() {
		must(t, os.RemoveAll(data))
		must(t, exec.Command("cp", "-a", copied, data).Run())
	}
}
