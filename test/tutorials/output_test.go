package tutorials

import (
	"regexp"
	"strings"
	"testing"
)

// varying is what differs from run to run.
var varying = []struct {
	pattern *regexp.Regexp
	instead string
}{
	{regexp.MustCompile(`\b(\d+[ms])+\b`), "AGE"},
	{regexp.MustCompile(`^[A-Z].* \(AGE\)$`), ""}, // the progress of a command that takes a while
	{regexp.MustCompile(`\b\d{4}-\d\d-\d\d\b`), "DATE"},
	{regexp.MustCompile(`-[a-z2-7]{13}\b`), "-HASH"},
	{regexp.MustCompile(`\bworkspace [a-z0-9]{16}\b`), "workspace HASH"},
}

// steadyLines leaves out what varies, the widths of columns, and empty lines.
func steadyLines(output string) (lines []string) {
	for line := range strings.Lines(output) {
		line = strings.Join(strings.Fields(line), " ")
		for _, part := range varying {
			line = part.pattern.ReplaceAllString(line, part.instead)
		}
		if line != "" {
			lines = append(lines, line+"\n")
		}
	}
	return lines
}

// matches says whether a page shows what was printed.
func matches(shown, printed string) bool {
	patterns := steadyLines(shown)
	for i, line := range patterns {
		patterns[i] = regexp.QuoteMeta(line)
		if line == "...\n" {
			patterns[i] = `(.*\n)*`
		}
	}
	return regexp.MustCompile("^" + strings.Join(patterns, "") + "$").MatchString(strings.Join(steadyLines(printed), ""))
}

func TestOutputMayDifferOnlyInWhatVaries(t *testing.T) {
	for _, c := range []struct {
		shown, printed string
		want           bool
	}{
		{"shop  True  1s", "shop True 2m3s", true},
		{"shop  True  1s", "shop False 1s", false},
		{"shop-okd7bxol2rvvq", "shop-fvshl7mjbnnbq", true},
		{"shop-okd7bxol2rvvq", "blog-okd7bxol2rvvq", false},
		{"revision 2", "revision 3", false},
		{"created", "created\nWaiting for the APIBinding (2s)", true},
		{"created", "Warning: no\ncreated", false},
		{"created", "created\nWarning: no", false},
		{"a\n...\nd", "a\nb\nc\nd", true},
		{"a\n...\nd", "a\nd", true},
		{"a\n...\nd", "d\na", false},
		{"...\nready", "not ready", false},
	} {
		if got := matches(c.shown, c.printed); got != c.want {
			t.Errorf("%q for %q: got %t", c.shown, c.printed, got)
		}
	}
}
