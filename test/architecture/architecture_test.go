package architecture

import (
	"os"
	"strings"
	"testing"
)

func TestImportsKeepToTheRules(t *testing.T) {
	all := load(t)
	for _, rule := range rules {
		for _, unit := range all {
			if !rule.about(unit.path) {
				continue
			}
			if way := rule.chain(all, unit); way != nil {
				t.Errorf("%s\n\tis forbidden: %s", strings.Join(way, "\n\timports "), rule.reason)
			}
		}
	}
}

// A rule about packages that are not there would pass for ever.
func TestRulesAreAboutPackagesThatExist(t *testing.T) {
	all := load(t)
	for _, rule := range rules {
		for _, path := range append(append([]string{}, rule.packages...), rule.except...) {
			if !anyUnder(all, path) {
				t.Errorf("there is no package %s (rule: %s)", path, rule.reason)
			}
		}
	}
}

func anyUnder(all map[string]*unit, root string) bool {
	for path := range all {
		if under(path, []string{root}) {
			return true
		}
	}
	return false
}

func TestEveryPackageSaysWhatItIsFor(t *testing.T) {
	for path, unit := range load(t) {
		if !documented(t, append(append([]string{}, unit.files...), unit.testFiles...)) {
			t.Errorf("%s has no package comment: say in doc.go what it is for and what it never does", path)
		}
	}
}

func TestModuleHasNoReplaceDirectives(t *testing.T) {
	data, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(data)) {
		if strings.HasPrefix(strings.TrimSpace(line), "replace") {
			t.Errorf("go.mod: %q: kcp and kro upgrade on their own clocks, and forks are not ours to follow", strings.TrimSpace(line))
		}
	}
}
