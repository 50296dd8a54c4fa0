package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/txtar"
)

// laterWarnings are the accepted difference. They come from the compiler, which checks the output as today's server does.
var laterWarnings = regexp.MustCompile(`(?m)^output:\d+: warning: spec.resources: (set holdsData|set unique|add readyWhen) .*\n`)

// progressLines depend on the clock: both versions print them if an import takes seconds.
var progressLines = regexp.MustCompile(`(?m)^Importing \([0-9ms]+\)\n`)

// TestPromisedLegacyImport gives the same files to krop import --legacy, and to the release whose output that flag keeps.
func TestPromisedLegacyImport(t *testing.T) {
	t.Parallel()
	released := checkoutOf(t, format5)
	for _, c := range importCases(t) {
		got := c.run(t, checkout, "--legacy")
		got.Stderr = laterWarnings.ReplaceAllString(got.Stderr, "")
		if diff := cmp.Diff(c.run(t, released), got); diff != "" {
			t.Errorf("%s: krop import %s of the release (-) and with --legacy (+):\n%s", c.dir, c.arguments, diff)
		}
	}
	example := importCase{released, "-f examples/crossplane"}
	if was, is := example.run(t, released), example.run(t, checkout); was.Code != 0 || was.Stdout == is.Stdout {
		t.Errorf("without the flag, the comparison notices nothing: %+v", was)
	}
}

type importCase struct{ dir, arguments string }

type importResult struct {
	Stdout, Stderr string
	Code           int
}

func (c importCase) run(t *testing.T, version string, flags ...string) importResult {
	t.Helper()
	var stdout, stderr strings.Builder
	command := exec.CommandContext(t.Context(), kropIn(version), slices.Concat([]string{"import", "--offline"}, flags, strings.Fields(c.arguments))...)
	command.Dir, command.Stdout, command.Stderr = c.dir, &stdout, &stderr
	if err := command.Run(); command.ProcessState == nil {
		t.Fatal(err)
	}
	return importResult{stdout.String(), progressLines.ReplaceAllString(stderr.String(), ""), command.ProcessState.ExitCode()}
}

// importCases takes the files of releases, since those of the checkout may get flags and fields that the older krop lacks.
func importCases(t *testing.T) []importCase {
	t.Helper()
	older, newer := sourcesOf(t, format5), sourcesOf(t, format6)
	function := startFunction(t, `{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "key", "namespace": "keys"}}`)
	cases := []importCase{
		{older, "-f examples/crossplane"},
		{older, "-f examples/crossplane --target=consumer"},
		{older, "-f examples/crossplane/composition.yaml --example=examples/crossplane/blog.yaml"},
		{older, "-f examples/crossplane --function=go-templating=" + function + " --function=patch-and-transform=" + function},
		{newer, "-f examples/crossplane-claim/xrd.yaml -f examples/crossplane-claim/composition.yaml"},
	}
	for _, file := range []string{
		older + "/pkg/cli/testdata/crossplane.txt", newer + "/pkg/cli/testdata/crossplane.txt", newer + "/pkg/cli/testdata/importoperations.txt",
		newer + "/pkg/cli/testdata/kro.txt", newer + "/pkg/cli/testdata/hosts.txt",
		newer + "/test/crossplane/testdata/alternatives.txt", newer + "/test/crossplane/testdata/resourcesmode.txt", "testdata/import.txt",
	} {
		cases = append(cases, importsIn(t, file)...)
	}
	return cases
}

// importsIn unpacks a golden file, and returns its calls of krop import.
func importsIn(t *testing.T, file string) (cases []importCase) {
	t.Helper()
	archive, err := txtar.ParseFile(file)
	must(t, err)
	files, err := txtar.FS(archive)
	must(t, err)
	dir := filepath.Join(t.TempDir(), filepath.Base(file))
	must(t, os.CopyFS(dir, files))
	for line := range strings.SplitSeq(string(archive.Comment), "\n") {
		if rest, isImport := strings.CutPrefix(line, "$ krop import "); isImport {
			arguments, _, _ := strings.Cut(rest, ">")
			cases = append(cases, importCase{dir, arguments})
		}
	}
	if len(cases) == 0 {
		t.Fatalf("%s does not call krop import", file)
	}
	return cases
}
