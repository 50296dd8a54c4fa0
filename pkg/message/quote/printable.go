package quote

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

var colours = regexp.MustCompile(`\x1b\[[0-9;]*m`)

// Printable returns valid UTF-8 in which a terminal obeys nothing but the kept characters. It drops colours, and spells out other
// characters that can't be seen. Users can write names and logs, and could forge lines with them.
func Printable(text string, kept ...rune) string {
	var shown strings.Builder
	for _, character := range strings.ReplaceAll(colours.ReplaceAllString(text, ""), "\r\n", "\n") {
		if unicode.IsGraphic(character) || slices.Contains(kept, character) {
			shown.WriteRune(character)
		} else {
			shown.WriteString(strings.Trim(strconv.QuoteRune(character), "'"))
		}
	}
	return shown.String()
}

// Shorten returns at most so many characters, of which the last shows that more follow.
func Shorten(text string, most int) string {
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return string([]rune(text)[:most-1]) + "…"
}
