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
	{"the main job", "internal/mainjob", "TestAnAPIFromPublishingToDeletion"},
	{"a kill", "integration", "TestKillLosesNothingAndLeavesNothing"},
	{"two replicas", "integration", "TestTwoKropsOnOneEtcd"},
	{"a scheduled run", "integration", "TestAScheduleTrimsItsHistoryAndLeavesData"},
	{"a lost volume", "absence", "TestInstancesTakeTheirChildrenBackAfterTheVolumeWasLostAndWhenItIsBack"},
	{"a restore", "absence", "TestARestoreOfKropDeletesNothingAndInstancesTakeTheirChildrenBack"},
	{"an absent binding", "absence", "TestWhatGoesWhileKropIsDownIsOnlyAbsent"},
	{"an upgrade", "upgrade", "TestUpgradeUnderLoad"},
	{"older data", "upgrade", "TestOlderDataKeepsItsUIDs"},
	{"data of format 5", "upgrade", "TestDataOfFormat5OpensWhole"},
	{"data of formats 6 to 8", "upgrade", "TestDataOfSupersededReleasesIsReadWhole"},
	{"data of every kind", "upgrade", "TestDataOfTheLatestReleaseOpensWhole"},
	{"access", "production", "TestWhoMayDoWhat"},
	{"a package's upgrade", "shipping", "TestNeitherAnUpgradeNorARemovalTakesABlueprintWithInstances"},
	{"a kill in a package's upgrade", "shipping", "TestARestartAndARollbackNeedNoRegistry"},
}

func TestCIRunsATestOfEachPromise(t *testing.T) {
	const verifyRest = "\n" + `make verify "${patient[@]/#/--assume-old=}"` + "\n"
	if !anyFileHas(t, "../../.ci/run", "\nmake test RACE=1\nmake test-e2e\n") || !anyFileHas(t, "../../.ci/run", verifyRest) {
		t.Error(".ci/run does not run all of make test with the race detector, make test-e2e and make verify")
	}
	if !anyFileHas(t, "../../.ci/run", "\n"+`wait "$checks" || { cat "$log" && exit 1; }`) {
		t.Error(".ci/run ignores the checks that run beside the tests")
	}
	inCI := selectionsOf(t, "test", "test-e2e")
	if inCI.runs(nodeTests, "TestAny") > 0 {
		t.Error("CI runs test/node, for which it has no node")
	}
	for _, test := range promiseTests {
		if !anyFileHas(t, "../"+test.folder+"/*_test.go", "\nfunc "+test.name+"(") {
			t.Errorf("test/%s lacks %s, the test of %s", test.folder, test.name, test.about)
		}
		if inCI.runs(module+"/test/"+test.folder, test.name) == 0 {
			t.Errorf("CI leaves out %s, the test of %s", test.name, test.about)
		}
	}
}

func TestEachTestIsInExactlyOneLayer(t *testing.T) {
	long := []string{module + "/test/shards", module + "/test/chaos", module + "/test/connections", module + "/test/images"}
	inCI, declared := selectionsOf(t, "test", "test-e2e"), regexp.MustCompile(`(?m)^func (Test\w+)\(\w+ \*testing\.T\)`)
	for path, unit := range load(t) {
		for _, file := range unit.testFiles {
			source, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			for _, match := range declared.FindAllStringSubmatch(string(source), -1) {
				name := match[1]
				isVerified := path == module+"/test/upgrade" && strings.HasPrefix(name, "TestPromised")
				if isVerified || path == nodeTests || under(path, long) || strings.HasPrefix(name, "TestLong") {
					continue
				}
				if runs := inCI.runs(path, name); runs != 1 {
					t.Errorf("CI runs %s of %s %d times", name, path, runs)
				}
			}
		}
	}
}

// nodeTests are those of make test-node. They need root and cgroups v1, or a cluster.
const nodeTests = module + "/test/node"

// selection is a call of hack/test.sh. It runs or skips the tests that match its pattern.
type selection struct {
	packages []string
	pattern  *regexp.Regexp
	skips    bool
}

type selections []selection

func (all selections) runs(path, test string) (count int) {
	for _, s := range all {
		if slices.Contains(s.packages, path) && s.pattern.MatchString(test) != s.skips {
			count++
		}
	}
	return count
}

// selectionsOf asks make what some targets run by default.
func selectionsOf(t *testing.T, targets ...string) (found selections) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "make", append([]string{"-C", "../..", "--dry-run"}, targets...)...)
	// The make that runs this test may have a selection of its own.
	command.Env = slices.DeleteFunc(os.Environ(), regexp.MustCompile(`^(MAKEFLAGS|\w*PACKAGES|\w*TESTS_IN|TEST_FLAGS)=`).MatchString)
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, output)
	}
	for _, call := range regexp.MustCompile(`(?m)hack/test.sh "(.*)"(.*) -(skip|run) '(.*)'$`).FindAllStringSubmatch(string(output), -1) {
		if strings.Contains(call[2], " -run") || strings.Contains(call[2], " -skip") {
			t.Fatalf("want one selection of tests in: %s", call[0])
		}
		found = append(found, selection{strings.Fields(call[1]), regexp.MustCompile(call[4]), call[3] == "skip"})
	}
	return found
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
