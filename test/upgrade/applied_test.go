package upgrade

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// endOfManifests separates standard output from standard error, for a command whose output is applied.
const endOfManifests = "[end of manifests]"

// A transcript marks each accepted difference from the release's manifests.
var (
	addedLine   = regexp.MustCompile(`(?m)^  \+ (.*\n)`)
	removedLine = regexp.MustCompile(`(?m)^  - (.*\n)`)
)

func withoutDifferences(output string) string {
	return removedLine.ReplaceAllString(addedLine.ReplaceAllString(output, ""), "    $1")
}

func withDifferences(output string) string {
	return addedLine.ReplaceAllString(removedLine.ReplaceAllString(output, ""), "    $1")
}

// compareManifests accepts no added line: a new field or right changes what runs, or has the server reject the object.
func (c step) compareManifests(output string) error {
	want, _, _ := strings.Cut(withDifferences(c.output), endOfManifests)
	got, _, _ := strings.Cut(output, endOfManifests)
	if diff := cmp.Diff(want, got); diff != "" {
		return fmt.Errorf("%sprints other manifests (+) than the release (-):\n%s", c, diff)
	}
	_, releasedWarnings, _ := strings.Cut(withQuotedLines(withoutDifferences(c.output)), endOfManifests)
	_, warnings, _ := strings.Cut(withQuotedLines(output), endOfManifests)
	return c.compareLines(releasedWarnings, warnings)
}

func TestAnyChangeOfAppliedOutputIsNoticed(t *testing.T) {
	released := stepOf(`provider| krop import
    kind: A
  - size: 1
  + size: 2
  + tier: low
    name: a
    [end of manifests]
    output:3: warning
`)
	const accepted = "kind: A\nsize: 2\ntier: low\nname: a\n" + endOfManifests + "\noutput:4: warning"
	for name, c := range map[string]struct {
		from, to string
		fits     bool
	}{
		"the accepted differences":    {"", "", true},
		"another warning":             {"warning", "warning\nWarning: new", true},
		"an added field":              {"name: a", "name: a\ncomposite: {}", false},
		"an added object":             {"name: a", "name: a\n---\nkind: B", false},
		"another indentation":         {"tier", "  tier", false},
		"a difference that is undone": {"size: 2", "size: 1", false},
		"a lost warning":              {"output:4: warning", "", false},
	} {
		if err := released.compare(transcribed(strings.Replace(accepted, c.from, c.to, 1), 0)); (err == nil) != c.fits {
			t.Errorf("%s: %v, want it to fit: %t", name, err, c.fits)
		}
	}
}
