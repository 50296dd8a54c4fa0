package quote

import "testing"

func TestControlCharactersAreSpelledOut(t *testing.T) {
	for text, want := range map[string]string{
		"größe\t日本 \\n\r\n":      "größe\t日本 \\n\n",
		"\x1b[1;31mred\x1b[0m":   "red",
		"\x1b\x1b[0m[2J":         `\x1b[2J`,
		"\x1b]0;title\a\r\b\x00": `\x1b]0;title\a\r\b\x00`,
		"\u009b\u202e\x7f":       `\u009b\u202e\x7f`,
		"\x9b":                   "\ufffd",
	} {
		if got := Printable(text, '\n', '\t'); got != want || Printable(got, '\n', '\t') != got {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestOnlyKeptCharactersBreakALine(t *testing.T) {
	if got, want := Printable("a\nb\tc\u2028\"d\""), `a\nb\tc\u2028"d"`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestShortenCountsCharacters(t *testing.T) {
	for text, want := range map[string]string{"": "", "äöü": "äöü", "äöüß": "äö…"} {
		if got := Shorten(text, 3); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}
