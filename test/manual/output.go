package manual

import (
	"regexp"
	"strings"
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
	{regexp.MustCompile(`@[0-9a-f]{7}\b`), "@HASH"},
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

// Matches says whether a page shows what was printed. A line "..." stands for any lines.
func Matches(shown, printed string) bool {
	patterns := steadyLines(shown)
	for i, line := range patterns {
		patterns[i] = regexp.QuoteMeta(line)
		if line == "...\n" {
			patterns[i] = `(.*\n)*`
		}
	}
	return regexp.MustCompile("^" + strings.Join(patterns, "") + "$").MatchString(strings.Join(steadyLines(printed), ""))
}

// OutputOf is empty unless the blocks that follow some commands begin with their output.
func OutputOf(following []Block) string {
	if len(following) > 0 && following[0].Language == "text" && following[0].Before == "" {
		return following[0].Text
	}
	return ""
}
