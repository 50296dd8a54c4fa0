package tutorials

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

// patience is many times what a start or a command takes on a busy machine.
const patience = 10 * time.Minute

// unpack lays out a folder like the playground's archive, with the files of bin that match the patterns.
func unpack(t *testing.T, patterns ...string) (dir string) {
	t.Helper()
	checkout, err := process.Checkout()
	must(t, err)
	dir, err = os.MkdirTemp("", "tutorials") // t.TempDir is too long for the paths of sockets
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	for _, folder := range []string{"charts", "examples", "manifests"} {
		must(t, os.CopyFS(filepath.Join(dir, folder), os.DirFS(filepath.Join(checkout, folder))))
	}
	must(t, os.Mkdir(filepath.Join(dir, "bin"), 0o700))
	for _, pattern := range patterns {
		files, err := filepath.Glob(filepath.Join(checkout, "bin", pattern))
		must(t, err)
		for _, file := range files {
			if name := filepath.Base(file); name != "krop-playground" {
				must(t, os.Symlink(file, filepath.Join(dir, "bin", name)))
			}
		}
	}
	// The playground looks for files beside itself, so a link would lead it to the checkout.
	program, err := os.ReadFile(filepath.Join(checkout, "bin", "krop-playground"))
	must(t, err)
	must(t, os.WriteFile(filepath.Join(dir, "bin", "krop-playground"), program, 0o700))
	return dir
}

// startPlayground runs the playground of a folder until the test ends.
func startPlayground(t *testing.T, dir string, flags ...string) {
	t.Helper()
	playground, err := process.Start(process.Spec{
		Name: "the playground", Path: filepath.Join(dir, "bin", "krop-playground"), Dir: dir, LogFile: filepath.Join(dir, "playground.log"),
		Args: append([]string{"run", "--port", strconv.Itoa(freePorts(t))}, flags...),
		// As in other test beds, kcp neither waits for the disk nor saves memory.
		Env: []string{"UNSAFE_E2E_HACK_DISABLE_ETCD_FSYNC=true", "GOGC=400", "GOMEMLIMIT=6GiB"},
	})
	must(t, err)
	t.Cleanup(func() { must(t, playground.Stop(patience)) })
	must(t, playground.AwaitReady(t.Context(), patience, func(context.Context) error {
		log, err := os.ReadFile(playground.LogFile())
		if err == nil && !strings.Contains(string(log), "playground ready") {
			return errors.New("it is still starting")
		}
		return err
	}))
}

// freePorts returns the first of the ports for a playground. They are below those that test beds choose.
func freePorts(t *testing.T) int {
	t.Helper()
	const from, to, attempts = 12000, 19000, 100
	for range attempts {
		if first := from + rand.IntN(to-from); areFree(first) {
			return first
		}
	}
	t.Fatalf("no free ports between %d and %d", from, to)
	return 0
}

func areFree(first int) bool {
	for offset := range testbed.PortCount {
		listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", first+offset))
		if err != nil || listener.Close() != nil {
			return false
		}
	}
	return true
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
