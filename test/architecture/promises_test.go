package architecture

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// promiseTests show what docs/reliability.md, docs/reference/access.md and the guides promise. Every change has to pass them: make one faster,
// or name another that shows the same, but don't move it to make test-long.
var promiseTests = []struct{ about, folder, name string }{
	{"a kill", "integration", "TestKillLosesNothingAndLeavesNothing"},
	{"two replicas", "integration", "TestTwoKropsOnOneEtcd"},
	{"a scheduled run", "integration", "TestAScheduleTrimsItsHistoryAndLeavesData"},
	{"a lost volume", "absence", "TestInstancesTakeTheirChildrenBackAfterTheVolumeWasLostAndWhenItIsBack"},
	{"a restore", "absence", "TestARestoreOfKropDeletesNothingAndInstancesTakeTheirChildrenBack"},
	{"an absent binding", "absence", "TestWhatGoesWhileKropIsDownIsOnlyAbsent"},
	{"an upgrade", "upgrade", "TestUpgradeUnderLoad"},
	{"older data", "upgrade", "TestOlderDataKeepsItsUIDs"},
	{"data of every kind", "upgrade", "TestDataOfTheLatestReleaseOpensWhole"},
	{"access", "production", "TestWhoMayDoWhat"},
	{"a package's upgrade", "shipping", "TestNeitherAnUpgradeNorARemovalTakesABlueprintWithInstances"},
	{"a kill in a package's upgrade", "shipping", "TestARestartAndARollbackNeedNoRegistry"},
}

func TestCIRunsATestOfEachPromise(t *testing.T) {
	if !anyFileHas(t, "../../.ci/run", "\nmake test\n") {
		t.Error(".ci/run does not run all of make test")
	}
	selected, skipped := selectionOfMakeTest(t)
	for _, test := range promiseTests {
		if !anyFileHas(t, "../"+test.folder+"/*_test.go", "\nfunc "+test.name+"(") {
			t.Errorf("test/%s lacks %s, the test of %s", test.folder, test.name, test.about)
		}
		if !slices.Contains(selected, "go.opendefense.cloud/krop/test/"+test.folder) || skipped.MatchString(test.name) {
			t.Errorf("make test leaves out %s, the test of %s", test.name, test.about)
		}
	}
}

// selectionOfMakeTest returns the packages that a plain make test runs, and the tests that it skips.
func selectionOfMakeTest(t *testing.T) ([]string, *regexp.Regexp) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "make", "-C", "../..", "--dry-run", "test")
	// The make that runs this test may have a selection of its own.
	command.Env = slices.DeleteFunc(os.Environ(), regexp.MustCompile(`^(MAKEFLAGS|(LONG_)?PACKAGES|TEST_FLAGS)=`).MatchString)
	output, err := command.CombinedOutput()
	found := regexp.MustCompile(`hack/test.sh "(.*)" .* -skip '(.*)'.*`).FindStringSubmatch(string(output))
	if err != nil || found == nil || strings.Contains(found[0], " -run") {
		t.Fatalf("want a call of hack/test.sh with -skip and without -run: %v\n%s", err, output)
	}
	return strings.Fields(found[1]), regexp.MustCompile(found[2])
}

func anyFileHas(t *testing.T, pattern, text string) bool {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(files, func(file string) bool {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return strings.Contains(string(content), text)
	})
}
