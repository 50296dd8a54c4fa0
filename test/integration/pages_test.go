package integration

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// TestCommandsOnPagesWork runs the commands of the README and of the tour that continues it, in their order.
func TestCommandsOnPagesWork(t *testing.T) {
	amongOthers(t)
	must(t, bed.AllowBinding(t.Context(), testbed.Provider, testbed.Consumer))
	if shown := followPage(t, "README.md", strings.NewReplacer()); !strings.Contains(shown, "True") {
		t.Errorf("the README ends with\n%s\nwant an object that is ready", shown)
	}
	followPage(t, "docs/getting-started.md", strings.NewReplacer())
}

// The demo has the same example in the playground's workspaces, so this test has its own.
func TestCommandsOfTheDatabaseExampleWork(t *testing.T) {
	amongOthers(t)
	const provider, consumer = "readmeprovider", "readmeconsumer"
	must(t, bed.AddUser(t.Context(), provider))
	must(t, bed.AddUser(t.Context(), consumer))
	must(t, bed.PrepareProvider(t.Context(), provider))
	must(t, bed.AllowBinding(t.Context(), provider, consumer))
	followPage(t, "examples/database/README.md", strings.NewReplacer(".playground/", ".playground/readme", "root:provider", "root:"+provider))
}

// followPage runs the commands of a page, and returns what the last one prints. A comment can say what a command shows.
func followPage(t *testing.T, page string, names *strings.Replacer) (shown string) {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(checkout, page))
	must(t, err)
	user := testbed.Consumer
	for _, line := range strings.Split(strings.ReplaceAll(names.Replace(string(text)), "\\\n", ""), "\n") {
		command, indented := strings.CutPrefix(line, "    ")
		switch {
		case !indented:
		case strings.HasPrefix(command, "export KUBECONFIG=.playground/"):
			user = testbed.User(strings.TrimSuffix(filepath.Base(command), ".kubeconfig"))
		case strings.HasPrefix(command, "bin/kubectl "), strings.HasPrefix(command, "bin/krop "):
			_, want, _ := strings.Cut(command, "# shows ")
			eventually(t, command, func() error {
				if shown = runAsShown(t, user, command); !strings.Contains(shown, want) {
					return errors.New(shown)
				}
				return nil
			})
		}
	}
	return shown
}

// runAsShown runs a command in the shell. It has to succeed unless the page says that it fails.
func runAsShown(t *testing.T, user testbed.User, line string) string {
	t.Helper()
	command := exec.CommandContext(t.Context(), "sh", "-c", line)
	command.Dir, command.Env = checkout, bed.Kubectl(user).Command(t.Context()).Env
	output, err := command.CombinedOutput()
	t.Logf("%s> %s\n%s", user, line, output)
	if strings.HasSuffix(line, "# exit code 1: there are changes") && command.ProcessState.ExitCode() == 1 {
		return string(output)
	}
	if fails := strings.HasSuffix(line, "# fails"); fails != (err != nil) {
		t.Fatalf("%v, want failure %t", err, fails)
	}
	return string(output)
}
