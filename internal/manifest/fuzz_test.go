package manifest_test

import (
	"strings"
	"testing"

	"go.opendefense.cloud/krop/internal/manifest"
)

// FuzzRead reads any text. An error names the file, and an object that is written back is read as the same object.
func FuzzRead(f *testing.F) {
	const inJSON = `{"apiVersion": "v1", "kind": "A", "spec": {"a": [1, 2.5, "\u00e4", null]}}`
	for _, text := range []string{
		first, "# a\n---\n" + first + "--- # b\n" + first + "...\n", "\ufeff" + strings.ReplaceAll(first, "\n", "\r\n"),
		inJSON + "\n" + inJSON, inJSON + "\n---\n" + first, "apiVersion: v1\nkind: List\nitems:\n- " + inJSON + " # a\n",
		first + "a: &a {b: yes}\nc:\n  <<: *a\n  d: |+\n    e\n\n---\n# f\n",
	} {
		f.Add(text, "spec.a[1]")
	}
	f.Fuzz(func(t *testing.T, text, field string) {
		documents, _, err := manifest.Read([]string{"-"}, strings.NewReader(text))
		if err != nil && !strings.HasPrefix(err.Error(), "stdin:") {
			t.Errorf("the error does not name the file: %v", err)
		}
		for _, document := range documents {
			if line := document.Line(field); line < 1 {
				t.Errorf("%q is in line %d", field, line)
			}
			checkWrittenBack(t, document)
		}
	})
}

func checkWrittenBack(t *testing.T, document *manifest.Document) {
	t.Helper()
	written, _, err := document.YAML()
	if err != nil {
		return // YAML cannot hold every text of JSON
	}
	again, _, err := manifest.Read([]string{"-"}, strings.NewReader(written))
	if err != nil || len(again) != 1 {
		t.Fatalf("%q is read as %d objects: %v", written, len(again), err)
	}
	if got, want := jsonOf(t, again[0]), jsonOf(t, document); got != want {
		t.Errorf("%q is read as %s, want %s", written, got, want)
	}
}

func jsonOf(t *testing.T, document *manifest.Document) string {
	t.Helper()
	text, err := document.Object.MarshalJSON()
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
