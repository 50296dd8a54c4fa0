package architecture

import (
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestThePartsOfCIAddUpToTheWhole(t *testing.T) {
	listed, err := exec.CommandContext(t.Context(), "../../.ci/run", "unknown").CombinedOutput()
	if err == nil {
		t.Fatalf("an unknown part passes: %s", listed)
	}
	var names []string
	var inParts selections
	for _, part := range regexp.MustCompile(`(?m)^  (\w+) +(.*)$`).FindAllStringSubmatch(string(listed), -1) {
		names = append(names, part[1])
		inParts = append(inParts, selectionsOf(t, strings.Fields(part[2])...)...)
	}
	if got, want := inParts.byPackage(), selectionsOf(t, "test", "test-e2e").byPackage(); !slices.Equal(got, want) {
		t.Errorf("the parts run\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if matrix := "part: [" + strings.Join(names, ", ") + "]"; !anyFileHas(t, "../../.github/workflows/ci.yaml", matrix) {
		t.Errorf("the workflow lacks %q", matrix)
	}
}

func TestPackagesNarrowsTheEndToEndTests(t *testing.T) {
	got := selectionsOf(t, "test-e2e", "PACKAGES=./test/hosts ./pkg/gc ./pkg/engine/...")
	if len(got.byPackage()) != 2 || got.runs(module+"/test/hosts", "TestAny") != 1 || got.runs(module+"/pkg/gc", "TestEndToEndAny") != 1 {
		t.Errorf("it runs %q", got.byPackage())
	}
}

func TestAMisspeltPackageIsAnErrorBesideAGoodOne(t *testing.T) {
	said, err := exec.CommandContext(t.Context(), "make", "-n", "-C", "../..", "test-e2e", "PACKAGES=./test/agent ./test/hots").CombinedOutput()
	if err == nil || !strings.Contains(string(said), "no package matches ./test/hots:") {
		t.Errorf("make ends with %v, and says: %s", err, said)
	}
}

// byPackage has a sorted line for each run of a package.
func (all selections) byPackage() (lines []string) {
	for _, s := range all {
		for _, path := range s.packages {
			lines = append(lines, fmt.Sprintf("%s %s skipped=%t", path, s.pattern, s.skips))
		}
	}
	slices.Sort(lines)
	return lines
}
