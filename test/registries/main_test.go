package registries

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/cli"
	"go.opendefense.cloud/krop/test/testbed"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func succeeds(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// scene is a registry that the user has logged in to, and a folder.
type scene struct {
	*testbed.Registry
	t   *testing.T
	dir string
}

func newScene(t *testing.T) *scene {
	registry, err := testbed.StartRegistry(t.Context(), t.TempDir(), testbed.RegistryOptions{})
	succeeds(t, err)
	t.Cleanup(func() { succeeds(t, registry.Close()) })
	t.Setenv("DOCKER_CONFIG", registry.DockerConfigDir())
	return &scene{Registry: registry, t: t, dir: t.TempDir()}
}

func (s *scene) path(name string) string { return filepath.Join(s.dir, name) }

func (s *scene) write(name, content string) string {
	succeeds(s.t, os.WriteFile(s.path(name), []byte(content), 0o600))
	return s.path(name)
}

// try returns standard output, and standard error with the error.
func (s *scene) try(args ...string) (out, said string, ok bool) {
	root := &cobra.Command{Use: "krop", SilenceUsage: true, SilenceErrors: true}
	cli.AddTo(root)
	var stdout, stderr strings.Builder
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	if !slices.Contains(args, "--ca-file=") {
		args = append(args, "--ca-file", s.CAFile)
	}
	root.SetArgs(args)
	err := root.ExecuteContext(s.t.Context())
	if err != nil {
		stderr.WriteString(err.Error())
	}
	return stdout.String(), stderr.String(), err == nil
}

func (s *scene) krop(args ...string) string {
	s.t.Helper()
	out, said, ok := s.try(args...)
	if !ok {
		s.t.Fatalf("krop %v: %s", args, said)
	}
	return out
}

func (s *scene) fails(want string, args ...string) {
	s.t.Helper()
	if _, said, ok := s.try(args...); ok || !strings.Contains(said, want) {
		s.t.Errorf("krop %v: got %q, want an error with %q", args, said, want)
	}
}

func contains(t *testing.T, text string, wants ...string) {
	t.Helper()
	rest := text
	for _, want := range wants {
		var found bool
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("want %q, in this order %q, in:\n%s", want, wants, text)
		}
	}
}
