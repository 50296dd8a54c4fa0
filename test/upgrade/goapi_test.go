package upgrade

import (
	"fmt"
	"go/types"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/packages"
	"k8s.io/apimachinery/pkg/util/sets"
)

const module = "go.opendefense.cloud/krop"

func TestPromisedGoAPI(t *testing.T) {
	t.Parallel()
	now := goAPIOf(t, checkout)
	forEach(t, releases, func(t *testing.T, release string) {
		wantNone(t, brokenGoAPI(goAPIOf(t, checkoutOf(t, release)), now))
	})
}

func TestBrokenGoAPIIsNoticed(t *testing.T) {
	t.Parallel()
	api := func(source string) *apidiff.Module {
		dir := t.TempDir()
		must(t, os.WriteFile(filepath.Join(dir, "go.mod"), []byte("module "+module), 0o600))
		must(t, os.WriteFile(filepath.Join(dir, "api.go"), []byte("package krop; "+source), 0o600))
		return goAPIOf(t, dir)
	}
	const source = "func Gone() {}; func Open(int) {}; type Store interface{}; type Row struct{ ID int `json:\"id\"` }"
	before := api(source)
	wantNone(t, brokenGoAPI(before, api(source+"; func Added() {}")))
	after := api("func Open(string) {}; type Store interface{ Close() }; type Row struct{ ID int `json:\"uid\"` }")
	wantNoticed(t, brokenGoAPI(before, after), "Gone: removed", "Open: changed", "Store.Close: added", `Row.ID is "id" in JSON`)
}

// goAPIOf loads the packages that another module can import.
func goAPIOf(t *testing.T, dir string) *apidiff.Module {
	t.Helper()
	paths := strings.Fields(run(t, "go", "-C", dir, "list", "-e", "-f", `{{if ne .Name "main"}}{{.ImportPath}}{{end}}`, "work"))
	paths = slices.DeleteFunc(paths, func(path string) bool { return strings.Contains(path+"/", "/internal/") })
	loaded, err := packages.Load(&packages.Config{Context: t.Context(), Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, paths...)
	must(t, err)
	if len(loaded) == 0 || packages.PrintErrors(loaded) > 0 {
		t.Fatalf("the packages in %s do not compile", dir)
	}
	api := &apidiff.Module{Path: module}
	for _, each := range loaded {
		api.Packages = append(api.Packages, each.Types)
	}
	return api
}

func brokenGoAPI(before, after *apidiff.Module) []string {
	broken := lost(jsonNames(before), jsonNames(after))
	for _, change := range apidiff.ModuleChanges(before, after).Changes {
		if !change.Compatible {
			broken = append(broken, change.Message)
		}
	}
	return broken
}

// jsonNames are those of the fields of exported types. apidiff ignores them, but stored data and the output of commands depend on them.
func jsonNames(api *apidiff.Module) sets.Set[string] {
	names := sets.New[string]()
	for _, each := range api.Packages {
		for _, name := range each.Scope().Names() {
			object := each.Scope().Lookup(name)
			fields, is := object.Type().Underlying().(*types.Struct)
			if !is || !object.Exported() {
				continue
			}
			for i := range fields.NumFields() {
				if key, _, _ := strings.Cut(reflect.StructTag(fields.Tag(i)).Get("json"), ","); key != "" && key != "-" {
					names.Insert(fmt.Sprintf("%s.%s.%s is %q in JSON", each.Path(), name, fields.Field(i).Name(), key))
				}
			}
		}
	}
	return names
}

// lost are the statements that were true before, and are not any more.
func lost(before, after sets.Set[string]) (broken []string) {
	for _, statement := range sets.List(before.Difference(after)) {
		broken = append(broken, "no longer true: "+statement)
	}
	return broken
}
