package offerings

import (
	"context"
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
)

const (
	bootTimeout = 5 * time.Minute
	// patience is many times what an event takes on a busy machine, and longer than krop's longest pause between two tries.
	patience = 2 * time.Minute
	poll     = 250 * time.Millisecond
)

var (
	bed       *testbed.Bed
	consumers = []testbed.User{testbed.Consumer, testbed.Consumer2}
)

func TestMain(m *testing.M) {
	ctx, cancel := context.WithTimeout(context.Background(), bootTimeout)
	var err error
	bed, err = testbed.Start(ctx, testbed.Options{Workloads: true, Operators: true, ContainerLogs: containerLogs, KropFlags: []string{"--resync=1h"}})
	cancel()
	code := 1
	if err == nil {
		if code = m.Run(); code == 0 {
			_, err = bed.Settled(context.Background())
		}
		err = errors.Join(err, bed.Stop())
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

func eventually(t *testing.T, check func() error) {
	t.Helper()
	for deadline := time.Now().Add(patience); ; time.Sleep(poll) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}
