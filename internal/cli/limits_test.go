package cli_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestOfflineCommandsRejectAboveAFixedLimitAndWarnAboveAnAdjustableOne(t *testing.T) {
	t.Chdir(t.TempDir())
	const blueprint = `{apiVersion: krop.opendefense.cloud/v1alpha1, kind: ResourceGraphDefinition, metadata: {name: notes},
  spec: {schema: {group: example.org, apiVersion: v1, kind: Note, spec: {words: "[]string"}}}}
---
`
	note := func(words, letters int) string {
		return fmt.Sprintf("{apiVersion: example.org/v1, kind: Note, metadata: {name: a}, spec: {words: [%s]}}\n", strings.Repeat(strings.Repeat("x", letters)+",", words))
	}
	for name, c := range map[string]struct {
		text, want string
		isValid    bool
	}{
		"many values":          {note(21_000, 1), "warning: with its default limits, krop answers: over budget: the number of values", true},
		"many bytes":           {note(1, 800<<10), "warning: with its default limits, krop answers: over budget: the size of the instance", true},
		"beyond any flag":      {note(1, 900<<10), "but the limit is 917,504 bytes", false},
		"before it is parsed":  {"[" + note(1, 4<<20), "f.yaml:4: over budget: the size of the request exceeds the limit of 3,145,728 bytes", false},
		"comments don't count": {strings.Repeat("# "+strings.Repeat("x", 1<<10)+"\n", 4<<10) + note(1, 1), `Note "a" is valid`, true},
		"a list of small ones": {"apiVersion: v1\nkind: List\nitems:\n" + strings.Repeat("- "+note(1, 700<<10), 5), `Note "a" is valid`, true},
	} {
		if err := os.WriteFile("f.yaml", []byte(blueprint+c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		if said := run("validate", "-f", "f.yaml"); !strings.Contains(said, c.want) || strings.Contains(said, "Error") == c.isValid {
			t.Errorf("%s: want %q in %.600s", name, c.want, said)
		}
	}
}
