package cli_test

import (
	"bytes"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"golang.org/x/tools/txtar"
	"k8s.io/component-base/logs"

	"go.opendefense.cloud/krop/internal/cli"
	"go.opendefense.cloud/krop/test/golden"
)

// TestOfflineCommands reads testdata/*.txt: commands, what they print, and the files that they read. An exit code other than 0 is
// printed as the error.
func TestOfflineCommands(t *testing.T) {
	golden.Run(t, "testdata/*.txt", func(t *testing.T, archive *txtar.Archive) {
		t.Chdir(t.TempDir())
		for _, file := range archive.Files {
			if err := os.WriteFile(file.Name, file.Data, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		golden.Check(t, "commands", &archive.Comment, session(string(archive.Comment)))
	})
}

// session runs the commands of a transcript, which are the lines that begin with $, and returns the transcript as it is now.
func session(transcript string) string {
	var out strings.Builder
	for line := range strings.Lines(transcript) {
		typed, is := strings.CutPrefix(strings.TrimSpace(line), "$ krop ")
		if !is {
			continue
		}
		if out.Len() > 0 {
			out.WriteString("\n")
		}
		fmt.Fprintf(&out, "$ krop %s\n%s", typed, run(strings.Fields(typed)...))
	}
	return out.String()
}

func run(args ...string) string {
	root := &cobra.Command{Use: "krop", SilenceUsage: true, SilenceErrors: true}
	cli.AddTo(root)
	logs.AddFlags(root.PersistentFlags()) // as in the binary
	var out bytes.Buffer
	root.SetOut(&out)
	root.SetErr(&out)
	root.SetArgs(args)
	if err := root.Execute(); err != nil {
		fmt.Fprintf(&out, "Error: %v\n", err)
	}
	return out.String()
}

func TestHelpHasNoEmptySection(t *testing.T) {
	if help := run("rollout", "pause", "--help"); strings.Contains(help, "Flags:\n\n") || !strings.Contains(help, "Flags of kubectl:") {
		t.Error(help)
	}
}

func TestRenderTakesVWithAndWithoutALevel(t *testing.T) {
	render := []string{"render", "-f", "../../examples/project/blueprint.yaml", "-f", "../../examples/project/shop.yaml"}
	for _, flag := range []string{"-v", "-v=4", "-v 4", "-v10", "--v=4", "--v 4"} {
		if said := run(append(strings.Fields(flag), render...)...); flag != "-v" && strings.Contains(said, "Error") {
			t.Errorf("%s before the command: %s", flag, said)
		}
		if said := run(append(render, strings.Fields(flag)...)...); !strings.Contains(said, "kind: ConfigMap") {
			t.Errorf("%s: %s", flag, said)
		}
	}
	if said := run(append(render, "-v", "shop.yaml")...); !strings.Contains(said, "Error") {
		t.Error(said)
	}
}

func TestExamplesAreValidWithoutAServer(t *testing.T) {
	const examples = "../../examples/"
	for _, args := range [][]string{
		{"-f", examples + "project/blueprint.yaml"},
		{"-f", examples + "project/blueprint-v2.yaml"},
		{"-f", examples + "application/blueprint.yaml"},
		{"-f", examples + "cache/blueprint.yaml"},
		{"-f", examples + "certificate/blueprint.yaml", "--schemas", examples + "certificate/tests/kinds.yaml"},
		{"-f", examples + "postgres/blueprint.yaml", "--schemas", examples + "postgres/tests/kinds.yaml"},
		{"-f", examples + "helm/blueprint.yaml", "--schemas", examples + "helm/tests/kinds.yaml"},
		{"-f", examples + "regions/blueprint.yaml"},
		{
			"-f", examples + "web-service/databases.yaml", "-f", examples + "web-service/caches.yaml", "-f", examples + "web-service/webservices.yaml",
			"--schemas", examples + "postgres/tests/kinds.yaml",
		},
		{"-f", examples + "function"},
		{"-f", examples + "database/provider"},
		{"-f", examples + "database/broken", "--schemas", examples + "database/provider/10-server-crd.yaml"},
		{"-f", examples + "vm/provider", "--schemas", examples + "vm/host"},
	} {
		said := run(append([]string{"validate"}, args...)...)
		if !strings.Contains(said, "is valid") || strings.Contains(said, "Error") || strings.Contains(said, "warning: spec.") {
			t.Errorf("%v: %s", args, said)
		}
	}
}
