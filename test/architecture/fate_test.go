package architecture

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// fateFields are the fields that decide a child's fate, by their type.
var fateFields = map[string][]string{
	"ComposedResource": {"HoldsData", "DataBasis", "DeletionPolicy", "HoldsReleased", "Borrowed", "Cause", "RequestedHash"},
	"Facts":            {"Data", "Policy"},
}

// writesOtherFields are the files and folders that write such a field, or one of the same name, each with the reason why they may.
var writesOtherFields = map[string]string{
	"pkg/engine/fate":                         "it derives them",
	"pkg/gc/absence.go":                       "the facts about an instance",
	"pkg/gc/orphanedchild.go":                 "it copies a policy into an Orphan",
	"pkg/engine/classes.go":                   "it copies a class into a NodePlan",
	"pkg/engine/kro/hosts.go":                 "a node of a blueprint",
	"pkg/engine/kro/deletionpolicy.go":        "a resource of a blueprint",
	"pkg/engine/kro/beforedeletion.go":        "a resource of a blueprint",
	"internal/migrate/crossplane":             "resources of a blueprint",
	"pkg/registry/orphan/ledger.go":           "an Orphan, and the facts about an instance",
	"pkg/registry/orphan/names.go":            "the Orphan of a name",
	"internal/kinds/provider.go":              "the facts about krop's own kinds",
	"pkg/registry/blueprint/departure.go":     "the facts about a blueprint",
	"internal/kinds/packages":                 "the cause of a package's revision",
	"internal/kinds/functions/functionimage":  "the cause of an error",
	"internal/kinds/functions":                "the cause of an error",
	"internal/kinds/functions/functionclient": "the cause of an error",
}

func TestOnlyOnePackageDecidesAChildsFate(t *testing.T) {
	needed := map[string]bool{}
	for path, unit := range load(t) {
		if !under(path, product) {
			continue
		}
		folder := strings.TrimPrefix(path, module+"/")
		for _, name := range unit.files {
			file := folder + "/" + filepath.Base(name)
			for _, field := range writtenFateFields(t, name, nil) {
				needed[folder], needed[file] = true, true
				if writesOtherFields[folder]+writesOtherFields[file] == "" {
					t.Errorf("%s writes %s: derive it in pkg/engine/fate", file, field)
				}
			}
		}
	}
	for where := range writesOtherFields {
		if !needed[where] {
			t.Errorf("%s needs no exception any more", where)
		}
	}
}

func TestAWriterOfAChildsFateIsFound(t *testing.T) {
	got := writtenFateFields(t, "example.go", `package example
		func patches() { rows[i].Name, rows[i].Cause = "", ""; facts.Data = row.HoldsData; facts.Cause, secret.Data = "", nil }
		func makes() { use(v1alpha1.ComposedResource{ID: "a", HoldsData: "true"}, deletion.Facts{Cause: "", Policy: ""}) }`)
	if want := []string{"Cause", "Data", "HoldsData", "Policy"}; !slices.Equal(got, want) {
		t.Errorf("found %v, want %v", got, want)
	}
}

// writtenFateFields goes by names: a variable named facts has that type, and any other may be a row.
func writtenFateFields(t *testing.T, name string, source any) (found []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	note := func(typeName string, field ast.Expr) {
		if written := types.ExprString(field); slices.Contains(fateFields[typeName], written) {
			found = append(found, written)
		}
	}
	for node := range ast.Preorder(file) {
		switch node := node.(type) {
		case *ast.AssignStmt:
			for _, target := range node.Lhs {
				switch field, isField := target.(*ast.SelectorExpr); {
				case !isField:
				case types.ExprString(field.X) == "facts":
					note("Facts", field.Sel)
				default:
					note("ComposedResource", field.Sel)
				}
			}
		case *ast.CompositeLit:
			named, isImported := node.Type.(*ast.SelectorExpr)
			for _, element := range node.Elts {
				if pair, isPair := element.(*ast.KeyValueExpr); isImported && isPair {
					note(named.Sel.Name, pair.Key)
				}
			}
		}
	}
	return found
}
