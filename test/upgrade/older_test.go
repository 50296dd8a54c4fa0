package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/test/internal/fixture"
	"go.opendefense.cloud/krop/test/testbed"
)

const (
	// baseline is the first release.
	baseline = "06783dd47419"
	// oldest is the first commit whose data krop opens.
	oldest = "0dddb9ce303a"
	// format5 to format9 are the first releases that write these storage formats.
	format5 = "a99e00fc"
	format6 = "0ebb6d71"
	format7 = "c4e83e9c"
	format8 = "f164ebb8"
	format9 = "7e92bdd9"
	// latest is the last release.
	latest = format9
)

// formats are those of the data of the releases.
var formats = map[string]int{baseline: 2, format5: 5, format6: 6, format7: 7, format8: 8, format9: 9}

// superseded are the releases that only long tests compile, so that CI does not grow with each release. CI reads what they have
// stored.
var superseded = []string{format6, format7, format8}

// forEach runs a test for several versions at once.
func forEach(t *testing.T, versions []string, test func(t *testing.T, version string)) {
	t.Helper()
	for _, version := range versions {
		t.Run(version, func(t *testing.T) {
			t.Parallel()
			test(t, version)
		})
	}
}

// checkoutOf has the sources of a version, and its krop. All tests share it. A clone without the version fails the test.
func checkoutOf(t *testing.T, version string) string {
	t.Helper()
	if slices.Contains(superseded, version) && !strings.HasPrefix(t.Name(), "TestLong") && !*record {
		t.Fatalf("only long tests may build %s: use sourcesOf", version)
	}
	return strings.TrimSpace(run(t, filepath.Join(checkout, "hack", "older.sh"), version))
}

// sourcesOf is checkoutOf without the krop.
func sourcesOf(t *testing.T, version string) string {
	t.Helper()
	return strings.TrimSpace(run(t, filepath.Join(checkout, "hack", "older.sh"), "--sources", version))
}

func kropIn(dir string) string { return filepath.Join(dir, "bin", "krop") }

// replaceable is a checkout for one test bed: krop and manifests of a version, and the other binaries of this checkout.
func replaceable(t *testing.T, version string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, testbed.WithKropOf(checkoutOf(t, version), checkout, dir))
	return dir
}

// replace has the next start run the krop of another checkout.
func replace(t *testing.T, older, other string) {
	t.Helper()
	must(t, os.Remove(kropIn(older)))
	must(t, os.Symlink(kropIn(other), kropIn(older)))
}

func restart(t *testing.T, bed *fixture.Bed) {
	t.Helper()
	must(t, bed.Krop.Stop())
	must(t, bed.Krop.Start(t.Context()))
}

// run returns what a program has written to stdout.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	command := exec.CommandContext(t.Context(), program, args...)
	command.Stderr = &stderr
	output, err := command.Output()
	if err != nil {
		t.Fatalf("%s: %v: %s%s", command, err, output, &stderr)
	}
	return string(output)
}

// lost are the statements that were true before, and are not any more.
func lost(before, after sets.Set[string]) (broken []string) {
	for _, statement := range sets.List(before.Difference(after)) {
		broken = append(broken, "no longer true: "+statement)
	}
	return broken
}

// wantNone fails for each broken promise.
func wantNone(t *testing.T, broken []string) {
	t.Helper()
	for _, each := range slices.Sorted(slices.Values(broken)) {
		t.Errorf("this breaks users of an older krop: %s", each)
	}
}

// wantNoticed shows that a check can fail: each text has to be in one of its findings.
func wantNoticed(t *testing.T, broken []string, texts ...string) {
	t.Helper()
	for _, text := range texts {
		if all := strings.Join(broken, "\n"); !strings.Contains(all, text) {
			t.Errorf("the check does not notice %q. It finds:\n%s", text, all)
		}
	}
}

// edit replaces a text in a file, wherever it is.
func edit(t *testing.T, file, from, to string) {
	t.Helper()
	content, err := os.ReadFile(file)
	must(t, err)
	if !strings.Contains(string(content), from) {
		t.Fatalf("%s does not contain %q", file, from)
	}
	must(t, os.WriteFile(file, []byte(strings.ReplaceAll(string(content), from, to)), 0o600))
}

// copyOf is a copy of a folder that a test may change.
func copyOf(t *testing.T, folder string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS(folder)))
	return dir
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// removed are the names of the last release that users gain from losing.
var removed = []string{
	"--endpoint-slices", "endpointSlices", "same-origin-unchecked", "blueprintendpointslices", "--legacy",
	"--host-require-adoption-consent", "host.requireAdoptionConsent",
}

func TestPromisedStepsForWhatWasRemoved(t *testing.T) {
	changelog, err := os.ReadFile(filepath.Join(checkout, "CHANGELOG.md"))
	must(t, err)
	unreleased, _, _ := strings.Cut(string(changelog), "\n## "+latest)
	for _, name := range removed {
		if !strings.Contains(unreleased, name) {
			t.Errorf("the changelog has no upgrade step for %s", name)
		}
	}
}
