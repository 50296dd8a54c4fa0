package reference

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestTextStaysTextInATable(t *testing.T) {
	got := Row(Sentence("use --all or *\nfor <name>, as in ${a || b}"), Sentence("kcp has `<it>`."))
	if want := "| Use `--all` or \\* for \\<name>, as in `${a \\|\\| b}`. | kcp has `<it>`. |\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// inspect visits the syntax nodes of one type in a Go file, or in those below a folder, without tests.
func inspect[N ast.Node](t *testing.T, path string, visit func(N)) {
	t.Helper()
	must(t, filepath.WalkDir(filepath.Join(checkout, path), func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			if found, is := node.(N); is {
				visit(found)
			}
		}
		return nil
	}))
}
