package shipping

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
)

// patience is far more than krop needs on a busy machine, and more than its longest pause between two tries.
const patience = 2 * time.Minute

// shell is where a user types commands.
type shell struct {
	t      *testing.T
	user   testbed.User
	folder string
	env    []string
}

func (s shell) try(script string) (string, error) {
	// kubectl waits for 30 seconds by default, which a busy machine can take.
	script = strings.ReplaceAll(script, "kubectl wait ", "kubectl wait --timeout="+patience.String()+" ")
	script = strings.ReplaceAll(script, "krop rollout status ", "krop rollout status --timeout="+patience.String()+" ")
	command := exec.CommandContext(s.t.Context(), "bash", "-euo", "pipefail", "-c", script)
	command.Dir, command.Env = s.folder, slices.Concat(bed.Kubectl(s.user).Command(s.t.Context()).Env, s.env)
	output, err := command.CombinedOutput()
	return string(output), err
}

// run runs commands that have to succeed, and to print all of these texts.
func (s shell) run(script string, want ...string) string {
	s.t.Helper()
	output, err := s.try(script)
	s.t.Logf("%s$ %s\n%s", s.user, script, output)
	must(s.t, err)
	contains(s.t, output, want...)
	return output
}

// await repeats commands until they print a text.
func (s shell) await(script, want string) string {
	s.t.Helper()
	output := eventually(s.t, want, func() string {
		output, _ := s.try(script)
		return output
	})
	s.t.Logf("%s$ %s\n%s", s.user, script, output)
	return output
}

var eventually = poll.Within(patience).Contains

func (s shell) as(user testbed.User) shell {
	s.user = user
	return s
}

func (s shell) write(name, content string) {
	s.t.Helper()
	must(s.t, os.WriteFile(filepath.Join(s.folder, name), []byte(content), 0o600))
}

func read(t *testing.T, file string) string {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	return string(content)
}

func contains(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Fatalf("%q is not in: %s", part, got)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
