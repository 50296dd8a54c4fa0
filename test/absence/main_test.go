package absence

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	bootTimeout = 5 * time.Minute
	// patience is many times what an event takes on a busy machine, and longer than krop's longest pause between two tries.
	patience = 90 * time.Second
	poll     = 100 * time.Millisecond
)

var bed *testbed.Bed

func TestMain(m *testing.M) {
	ctx, cancel := context.WithTimeout(context.Background(), bootTimeout)
	var err error
	bed, err = testbed.Start(ctx, testbed.Options{HostInKCP: true, KropFlags: []string{"--resync=1h"}})
	cancel()
	code := 1
	if err == nil {
		code = m.Run()
		err = bed.Stop()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		code = 1
	}
	os.Exit(code)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func eventually(t *testing.T, what string, check func() error) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(poll) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("%s: %v", what, err)
		}
	}
}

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
