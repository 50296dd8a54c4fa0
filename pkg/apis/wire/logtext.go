package wire

import (
	"regexp"
	"strconv"
	"strings"
	"unicode"
)

// MaxLogBytes bounds an answer, which krop holds in memory. It is about the size of a large object.
const MaxLogBytes = 1 << 20

var colours = regexp.MustCompile(`\x1b\[[0-9;]*m`)

// Printable returns valid UTF-8 in which a terminal obeys only tabs and the ends of lines. It drops colours, and spells out other
// control characters. Anybody who can reach a workload may get text into its log.
func Printable(text string) string {
	var shown strings.Builder
	for _, character := range strings.ReplaceAll(colours.ReplaceAllString(text, ""), "\r\n", "\n") {
		if character != '\n' && character != '\t' && unicode.In(character, unicode.Cc, unicode.Bidi_Control) {
			shown.WriteString(strings.Trim(strconv.QuoteRune(character), "'"))
		} else {
			shown.WriteRune(character)
		}
	}
	return shown.String()
}
