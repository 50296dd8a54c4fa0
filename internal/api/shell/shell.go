// Package shell quotes names for the commands that krop prints, and that users paste into a POSIX shell.
package shell

import (
	"regexp"
	"strings"
)

var plain = regexp.MustCompile(`^[-\w.:@]+$`)

// Word returns what a shell reads as one argument with this text. It has quotes only if it needs them.
func Word(text string) string {
	if plain.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
