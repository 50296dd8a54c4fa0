package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// deletesOtherThings are the functions that delete without asking the rule, each with the reason why it need not.
var deletesOtherThings = map[string]string{}

func TestNothingDeletesPastTheRule(t *testing.T) {
	needed := map[string]bool{}
	for path, unit := range load(t) {
		if !under(path, product) {
			continue
		}
		for _, name := range unit.files {
			for _, function := range deletingFunctions(t, name, nil) {
				where := strings.TrimPrefix(path, module+"/") + "/" + filepath.Base(name) + " " + function
				if needed[where] = true; deletesOtherThings[where] == "" {
					t.Errorf("%s deletes outside of deletion.Run", where)
				}
			}
		}
	}
	for where := range deletesOtherThings {
		if !needed[where] {
			t.Errorf("%s needs no exception any more", where)
		}
	}
}

func TestADeletionPastTheRuleIsFound(t *testing.T) {
	got := deletingFunctions(t, "example.go", `package example
		func asks() { deletion.Run(facts, func() error { return at.Delete(ctx, child) }) }
		func forgets() { known.Delete(key); slices.DeleteFunc(rows, isGone) }
		func deletes() { deletion.Decide(facts); records.DeleteExactly(ctx, key, uid) }`)
	if !slices.Equal(got, []string{"deletes"}) {
		t.Errorf("found %v", got)
	}
}

// deletingFunctions call a method Delete... with a context and more, other than inside of deletion.Run.
func deletingFunctions(t *testing.T, name string, source any) (found []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	for _, declared := range file.Decls {
		function := "var"
		if named, is := declared.(*ast.FuncDecl); is {
			function = named.Name.Name
		}
		ast.Inspect(declared, func(node ast.Node) bool {
			call, is := node.(*ast.CallExpr)
			if !is {
				return true
			}
			method, is := call.Fun.(*ast.SelectorExpr)
			if !is {
				return true
			}
			on := root(method.X)
			if strings.HasPrefix(method.Sel.Name, "Delete") && len(call.Args) > 1 && on != "slices" && on != "maps" {
				found = append(found, function)
			}
			return on != "deletion" || method.Sel.Name != "Run"
		})
	}
	return slices.Compact(found)
}
