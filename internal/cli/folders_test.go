package cli_test

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"go.opendefense.cloud/krop/internal/cli"
	"go.opendefense.cloud/krop/internal/manifest"
)

func TestAllCommandsReadFoldersAlike(t *testing.T) {
	t.Chdir(t.TempDir())
	const kubeconfig = "{current-context: a, contexts: [{name: a, context: {cluster: a}}], clusters: [{name: a, cluster: {server: 'https://unused.invalid'}}]}"
	t.Setenv("KUBECONFIG", "kubeconfig")
	if err := errors.Join(
		os.WriteFile("kubeconfig", []byte(kubeconfig), 0o600), os.WriteFile("tab.yaml", []byte("a:\n\tb: c\n"), 0o600),
		os.MkdirAll("p/.github", 0o700), os.WriteFile("p/.github/ci.yml", []byte("on: push"), 0o600), os.Symlink(t.TempDir(), "p/shared"),
		os.WriteFile("large.yaml", nil, 0o600), os.Truncate("large.yaml", manifest.MaxFileBytes+1),
	); err != nil {
		t.Fatal(err)
	}
	for _, command := range []string{"validate -f", "validate -f - --schemas", "render -f", "import -f", "package build -o out -f", "plan -f", "plan -R -f"} {
		for name, want := range map[string]string{"p": "p/shared is left out", "large.yaml": "large.yaml is larger than", "tab.yaml": "line 2 has a tab"} {
			var out, stderr strings.Builder
			root := &cobra.Command{Use: "krop", SilenceUsage: true}
			cli.AddTo(root)
			root.SetIn(strings.NewReader(""))
			root.SetOut(&out)
			root.SetErr(&stderr)
			root.SetArgs(append(strings.Fields(command), name))
			if err := root.Execute(); err == nil || out.Len() > 0 || !strings.Contains(stderr.String(), want) || strings.Contains(stderr.String(), ".github") {
				t.Errorf("%s %s: printed %q and %q, %v", command, name, &out, &stderr, err)
			}
		}
	}
}
