package manifest_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"

	"go.opendefense.cloud/krop/internal/manifest"
)

const (
	first  = "apiVersion: v1\nkind: A\nmetadata:\n  name: a\n"
	second = "apiVersion: v1\nkind: B\nmetadata:\n  name: b\n"
	both   = first + "---\n" + second
	asJSON = "{\"apiVersion\": \"v1\", \"kind\": \"A\",\n\t\"metadata\": {\"name\": \"\\ud83d\\ude42\\/\"}}\n"
)

// found is each object's name with its place, or the error.
func found(stdin string, names ...string) string {
	documents, _, err := manifest.Read(names, strings.NewReader(stdin))
	if err != nil {
		return err.Error()
	}
	var all []string
	for _, d := range documents {
		all = append(all, fmt.Sprintf("%s:%d", d.Object.GetName(), d.Line("metadata.name")))
	}
	return strings.Join(all, " ")
}

func TestEveryObjectIsReadWithItsLine(t *testing.T) {
	wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(both)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct{ text, want string }{
		"byte order mark": {"\ufeff# note\n---\n" + both, "a:6 b:11"},
		"UTF-16":          {wide, "a:4 b:9"},
		"CRLF":            {strings.ReplaceAll(both, "\n", "\r\n"), "a:4 b:9"},
		"no last newline": {strings.TrimSpace(both), "a:4 b:9"},
		"empty documents": {"---\n---\n--- # note\nnull\n---\n" + both + "---\n---", "a:9 b:14"},
		"end marker":      {first + "...\n---\n" + second + "...\n", "a:4 b:10"},
		"stream of JSON":  {asJSON + asJSON, "🙂/:2 🙂/:4"},
		"JSON, then YAML": {asJSON + "---\n" + second, "🙂/:2 b:7"},
		"flow style":      {"{apiVersion: v1, kind: A, metadata: {name: a}}", "a:1"},
		"list in a list":  {"apiVersion: v1\nkind: List\nitems:\n- apiVersion: v1\n  kind: List\n  items:\n  - {apiVersion: v1, kind: A, metadata: {name: a}}\n", "a:7"},
		"only a comment":  {"# note", ""},
	} {
		if got := found(c.text, "-"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhatWouldBeDroppedIsAnError(t *testing.T) {
	for text, want := range map[string]string{
		first + second:                            "stdin:6: a second kind",
		first + "...\n" + second:                  "stdin:5: kubectl ignores",
		first + "--- {apiVersion: v1, kind: B}\n": "stdin:5: invalid Yaml document separator",
		first + "---\n" + second + "items: []\n":  "stdin:6: kubectl takes this B for a list",
		first + "---\npassword: secret\n":         "stdin:6: expected an object",
		first + "---\nkind: B\n":                  "stdin:6: expected an object",
		first + "---\n- kind: B\n":                "stdin:6: expected an object",
		strings.ReplaceAll(both, "\n", "\r"):      "stdin:1: its lines end in CR",
		"---\rkind: A\r":                          "stdin:1: its lines end in CR",
		both + "a: b: c\n":                        "stdin:10: yaml: mapping values",
		both + "  labels: {a: 1}\n":               "stdin:6: unable to decode",
	} {
		if got := found(text, "-"); !strings.HasPrefix(got, want) || strings.Contains(got, "secret") {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestFoldersAreReadOnceAndByExtension(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.MkdirAll("all/below", 0o700); err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string]string{"all/a.yaml": first, "all/below/b.yml": second, "all/README.md": "text"} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if got := found("", "all", "all/a.yaml"); got != "a:4 b:4" {
		t.Error(got)
	}
}

func TestWritingNeverChangesAnotherValue(t *testing.T) {
	documents, _, err := manifest.Read([]string{"-"}, strings.NewReader("apiVersion: &v v1 # note\nkind: A\nother: *v\n"))
	if err != nil {
		t.Fatal(err)
	}
	documents[0].Object.SetAPIVersion("v2")
	if text, lost, err := documents[0].YAML(); text != "apiVersion: v2\nkind: A\nother: v1\n" || !lost || err != nil {
		t.Errorf("%q, comments lost: %t, %v", text, lost, err)
	}
}

func TestAnExpressionWithoutQuotesIsNamed(t *testing.T) {
	const hint = "line 10 has an expression that YAML takes apart"
	for text, want := range map[string]bool{
		"a: ${x ? 1 : 2}\n":              true,
		"a: ${x ?\n  1 : 2}\n":           true,
		"a: [${x}]\n":                    true,
		`a: ${{"b": {"c": 1}}}` + "\n":   true,
		`a: "${x ? "b" : "c"}"` + "\n":   true,
		"a: '${x ? 1 : 2}'\nb: c: d\n":   false,
		"a: b: c\nd: ${x ? 1 : 2}\n":     false,
		"a: {b: '${x ? 1 : 2}', c: [}\n": false,
	} {
		if got := found(both+text, "-"); strings.Contains(got, "expression") != want || strings.Contains(got, hint) != want {
			t.Errorf("%q: got %q", text, got)
		}
	}
}
