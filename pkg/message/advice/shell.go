package advice

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[-\w.:@,/]+$`)

// ShellWord returns what a shell reads as one argument with this text. It has quotes only if it needs them.
func ShellWord(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
