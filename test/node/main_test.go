package node

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/poll"
)

const (
	// patience is for one step, on a machine that has other work too.
	patience = 10 * time.Minute
	// rolloutPatience is above the default stepTimeout of ten minutes.
	rolloutPatience = 20 * time.Minute

	// Paths are relative to the checkout, as in the manual.
	testdata = "test/node/testdata/"
	// packed has what hack/node/images.sh writes.
	packed = "bin/node/"
)

var (
	eventually = poll.Within(patience)
	timeout    = "--timeout=" + patience.String()
)

func TestMain(m *testing.M) {
	if err := enterCheckout(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	os.Exit(m.Run())
}

func enterCheckout() error {
	// A plain go test must not change the cluster of ~/.kube/config.
	if os.Getenv("KUBECONFIG") == "" || os.Getenv("KROP_LOAD_IMAGE") == "" {
		return errors.New("run these tests with make test-node, and give it both KUBECONFIG and LOAD_IMAGE, or neither")
	}
	root, err := filepath.Abs("../..")
	if err != nil {
		return err
	}
	path := []string{filepath.Join(root, "bin"), filepath.Join(root, packed), os.Getenv("PATH")}
	return errors.Join(os.Chdir(root), os.Setenv("PATH", strings.Join(path, ":")))
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return string(content)
}

// edited fails if an example has changed so that the edit would do nothing.
func edited(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if !strings.Contains(text, old) {
		t.Fatalf("%q is missing in:\n%s", old, text)
	}
	return strings.ReplaceAll(text, old, replacement)
}

func expect(t *testing.T, what, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("%s: got %q, want %q", what, got, want)
	}
}
