package node

import (
	"context"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"
)

// shell runs commands as one user. They are joined by spaces, and need the quotes that a user would type.
type shell struct {
	t    *testing.T
	user string
	// program takes a script, and then its arguments.
	program []string
	// prelude runs before each command, and is not logged.
	prelude string
	input   string
}

// hostShell is that of the cluster's administrator, on this machine.
func hostShell(t *testing.T) shell {
	return shell{t: t, user: "host", program: []string{"bash", "-o", "pipefail", "-ec"}}
}

func (s shell) with(input string) shell {
	s.input = input
	return s
}

// try returns the standard output. An error has both outputs.
func (s shell) try(words ...string) (string, error) {
	// The test's own context has ended when it cleans up.
	ctx, cancel := context.WithTimeout(context.Background(), rolloutPatience+time.Minute)
	defer cancel()
	line := strings.Join(words, " ")
	// The input is an argument, since kubectl exec can lose its standard input on a busy node.
	script := []string{`printf %s "$1" | { ` + s.prelude + line + "; }", "sh", s.input}
	command := exec.CommandContext(ctx, s.program[0], slices.Concat(s.program[1:], script)...)
	var problems strings.Builder
	command.Stderr, command.WaitDelay = &problems, time.Minute
	output, err := command.Output()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", line, err, output, &problems)
	}
	return strings.TrimSpace(string(output)), err
}

// run logs the command, but not its output, which may be a Secret.
func (s shell) run(words ...string) string {
	s.t.Helper()
	s.t.Logf("%s %s$ %s", time.Now().Format(time.TimeOnly), s.user, strings.Join(words, " "))
	output, err := s.try(words...)
	must(s.t, err)
	return output
}

// retry repeats a command until it succeeds.
func (s shell) retry(words ...string) {
	s.t.Helper()
	eventually.Succeeds(s.t, func() error {
		_, err := s.try(words...)
		return err
	})
}

// await repeats a command until it prints a text, with any exit code. It returns both outputs.
func (s shell) await(text string, words ...string) string {
	s.t.Helper()
	return eventually.Contains(s.t, text, func() string { return s.outputs(words...) })
}

func (s shell) outputs(words ...string) string {
	output, _ := s.try("exec 2>&1;", strings.Join(words, " "))
	return output
}

// showOnFailure runs a command at the end of a failed test.
func (s shell) showOnFailure(words ...string) {
	s.t.Cleanup(func() {
		if s.t.Failed() {
			s.t.Logf("%s$ %s\n%s", s.user, strings.Join(words, " "), s.outputs(words...))
		}
	})
}

func (s shell) apply(manifest string) string {
	s.t.Helper()
	return s.with(manifest).run("kubectl apply -f -")
}

func (s shell) get(objects, path string) string {
	s.t.Helper()
	return s.run("kubectl get", objects, "-o 'jsonpath="+path+"'")
}

func (s shell) awaitReady(objects string) {
	s.t.Helper()
	s.run("kubectl wait --for=condition=Ready", objects, timeout)
}
