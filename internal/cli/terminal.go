package cli

import (
	"bytes"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"
)

// terminal passes on text, and only those codes with which krop itself colours it. Names and messages come from other people, and
// codes in them could hide or forge what the reader sees.
type terminal struct{ io.Writer }

// ForTerminal returns a writer of text to a file. If that is a terminal, it shows codes instead of obeying them.
func ForTerminal(file *os.File) io.Writer {
	if term.IsTerminal(int(file.Fd())) {
		return terminal{file}
	}
	return file
}

// IsTerminal says whether a writer of ForTerminal leads to a terminal.
func IsTerminal(out io.Writer) bool {
	_, is := out.(terminal)
	return is
}

// codes are krop's colours, and everything else that a terminal obeys but for the ends of lines and tabs.
var codes = regexp.MustCompile(`\x1b\[(?:0|3[1-3]|90)m|[\x00-\x08\x0b-\x1f\x7f-\x{9f}]`)

// Write implements io.Writer.
func (t terminal) Write(text []byte) (int, error) {
	shown := codes.ReplaceAllFunc(text, func(code []byte) []byte {
		if bytes.HasSuffix(code, []byte("m")) {
			return code // a colour
		}
		character, _ := utf8.DecodeRune(code)
		return []byte(strings.Trim(strconv.QuoteRune(character), "'"))
	})
	if _, err := t.Writer.Write(shown); err != nil {
		return 0, err
	}
	return len(text), nil
}

// clear puts the cursor to the top left and clears all after it.
func (t terminal) clear() { _, _ = io.WriteString(t.Writer, "\x1b[H\x1b[2J") }
