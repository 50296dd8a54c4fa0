package cli_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestValidateRejectsAReleaseNameThatTwoConsumersCanHave(t *testing.T) {
	example, err := os.ReadFile("../../examples/helm/blueprint.yaml")
	if err != nil {
		t.Fatal(err)
	}
	const own, chosen = "releaseName: ${uniqueName}", "releaseName: ${schema.metadata.name}"
	const harmless = "disableTakeOwnership: true, strategy:"
	plain := []string{"        name: ${uniqueName}\n      spec:\n        " + own, "        name: ${schema.metadata.name}\n      spec:\n        suspend: false", "release.spec.releaseName", "release.metadata.name"}
	for name, c := range map[string]struct {
		edits []string
		want  int
	}{
		"the example":           {nil, 0},
		"the consumer's":        {[]string{own, chosen}, 1},
		"a constant":            {[]string{own, "releaseName: store"}, 1},
		"that of the object":    {plain, 1},
		"with a hash":           {[]string{plain[0], "        namespace: default\n" + plain[1], plain[2], plain[3]}, 0},
		"with its namespace":    {[]string{plain[0], plain[1] + "\n        targetNamespace: ${schema.metadata.namespace}", plain[2], plain[3]}, 0},
		"that takes no objects": {[]string{own, chosen, "strategy:", harmless}, 0},
	} {
		file := filepath.Join(t.TempDir(), "blueprint.yaml")
		if err := os.WriteFile(file, []byte(strings.NewReplacer(c.edits...).Replace(string(example))), 0o600); err != nil {
			t.Fatal(err)
		}
		output := run("validate", "-f", file, "--schemas", "../../examples/helm/tests/kinds.yaml")
		isValid := strings.Contains(output, "is valid")
		if isValid != (c.want == 0) || strings.Count(output, "two consumers can have the same") != c.want || strings.Count(output, "disableTakeOwnership to true") != c.want {
			t.Errorf("%s: want %d errors, got %s", name, c.want, output)
		}
	}
}
