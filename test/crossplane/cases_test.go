package crossplane

import (
	"os"
	"path/filepath"
	"testing"
)

func TestTheCasesOfTheCompositionsPassAlsoAfterANewImport(t *testing.T) {
	functions := start(t)
	for example, schemas := range map[string]string{"crossplane": "", "crossplane-claim": "tests/kinds.yaml"} {
		t.Run(example, func(t *testing.T) {
			dir := t.TempDir()
			if err := os.CopyFS(dir, os.DirFS(filepath.Join("../../examples", example))); err != nil {
				t.Fatal(err)
			}
			t.Chdir(dir)
			must := func(args ...string) string {
				t.Helper()
				out, said, err := krop(append(args, functions...)...)
				if err != nil {
					t.Fatal(err, said, out)
				}
				return out
			}
			must("test", ".")
			if err := os.WriteFile("tests/imported.yaml", []byte(must("import", "-f", ".", "--schemas="+schemas)), 0o600); err != nil {
				t.Fatal(err)
			}
			must("test", ".")
		})
	}
}
