package upgrade

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

// scriptTimeout is above the longest wait that a script asks for.
const scriptTimeout = 3 * time.Minute

// shell runs scripts as the users of a test bed.
type shell struct {
	t   *testing.T
	bed *fixture.Bed
	dir string
	env []string
	// isUpgraded says that the checkout has taken over the data of a release.
	isUpgraded bool
}

// withServices starts a function at $FUNCTION that wants an object, and a registry at $REGISTRY.
func (s shell) withServices(object string) shell {
	s.t.Helper()
	registry, err := s.bed.StartRegistry(s.t.Context(), testbed.RegistryOptions{})
	must(s.t, err)
	s.env = slices.Concat(s.env, registry.Env(), []string{"FUNCTION=" + startFunction(s.t, object), "REGISTRY=" + registry.Address()})
	return s
}

// withKropOf takes the command krop from a checkout.
func (s shell) withKropOf(dir string) shell {
	path := []string{filepath.Join(dir, "bin"), filepath.Join(checkout, "bin"), os.Getenv("PATH")}
	s.env = append(slices.Clone(s.env), "PATH="+strings.Join(path, string(os.PathListSeparator)))
	return s
}

// try returns stdout followed by stderr, and the exit code.
func (s shell) try(user testbed.User, script string) (string, int) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), scriptTimeout)
	defer cancel()
	var stdout, stderr strings.Builder
	command := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", script)
	// Documented commands run with kubectl's defaults.
	command.Env = slices.Concat(s.bed.Kubectl(user).Command(ctx).Env, s.env, []string{"KUBERC=off"})
	command.Dir, command.Stdout, command.Stderr, command.WaitDelay = s.dir, &stdout, &stderr, time.Second
	if err := command.Run(); command.ProcessState == nil {
		s.t.Fatal(err)
	}
	return strings.TrimSpace(stdout.String() + "\n" + stderr.String()), command.ProcessState.ExitCode()
}

func (s shell) run(user testbed.User, script string) string {
	s.t.Helper()
	output, code := s.try(user, script)
	if code != 0 {
		s.t.Fatalf("%s$ %s\n%s\nexit code %d", user, script, output, code)
	}
	return output
}

// wantRejection runs a script once. It has to fail, and to print a text.
func (s shell) wantRejection(user testbed.User, script, want string) {
	s.t.Helper()
	if output, code := s.try(user, script); code == 0 || !strings.Contains(output, want) {
		s.t.Errorf("%s$ %s\n%s\nexit code %d, want a failure with %q", user, script, output, code, want)
	}
}

// await repeats a script until it succeeds and prints a text.
func (s shell) await(user testbed.User, script, want string) {
	s.t.Helper()
	eventually(s.t, func() error {
		if output, code := s.try(user, script); code != 0 || !strings.Contains(output, want) {
			return fmt.Errorf("%s$ %s\n%s\nexit code %d, want 0 and %q", user, script, output, code, want)
		}
		return nil
	})
}
