package architecture

import (
	"archive/zip"
	"bytes"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// latestRelease has all names of the earlier ones, as test/upgrade checks.
const latestRelease = "f164ebb8"

// newExports are the names that pkg/ has gained since then, by the reason why they can't be internal.
var newExports = map[string][]string{
	"the report is the JSON of krop check":                    {"check.Report.WideSelectors"},
	"only the composer knows which fields are left to others": {"plane.WriteOptions.Spared"},
	"an object among the observed ones would become a child":  {"engine.PlanInput.StandIns", "engine.PlanInput.Installed"},
	"the memory budget reads them at each write":              {"engine.Program.SchemaBytes", "engine.UsedKind.SchemaBytes"},
	"a graph only knows its own revision":                     {"engine.Node.AlsoReserved"},
	"it is the JSON of krop tree":                             {"graph.Node.Workloads"},
	"only the caller knows that an answer proves nothing":     {"plane.Object.IsHint"},
	"a count for limits must not wait for etcd's progress":    {"registry.Catalog.InstancesIn"},
	"a list would hold all of a workspace's instances":        {"registry.Records.UIDsIn"},
	"an outage of etcd ends requests, or the process":         {"apiserver.Dependencies.Storage", "registry/etcd.Backend.Members"},
}

func TestPkgExportsNothingNew(t *testing.T) {
	archive, err := exec.CommandContext(t.Context(), "git", "-C", "../..", "archive", "--format=zip", "-0", latestRelease+":pkg").Output()
	if err != nil {
		t.Fatalf("reading %s (a shallow clone needs git fetch --unshallow): %v", latestRelease, err)
	}
	release, err := zip.NewReader(bytes.NewReader(archive), int64(len(archive)))
	if err != nil {
		t.Fatal(err)
	}
	released := exportsIn(t, release)
	added := slices.DeleteFunc(exportsIn(t, os.DirFS("../../pkg")), func(name string) bool { return slices.Contains(released, name) })
	var excepted []string
	for reason, names := range newExports {
		excepted = append(excepted, names...)
		for _, name := range names {
			if !slices.Contains(added, name) {
				t.Errorf("pkg/%s is no new export: remove the exception (%s)", name, reason)
			}
		}
	}
	for _, name := range added {
		if !slices.Contains(excepted, name) {
			t.Errorf("pkg/%s is new, and a release would freeze it: unexport it, or move it to internal/", name)
		}
	}
}

func TestExportsAreFound(t *testing.T) {
	file := &fstest.MapFile{Data: []byte(`package a; func F() {}; func f() {}; type (T[K any] int; t int); func (*T[K]) M() {}; func (t) M() {}`)}
	got := exportsIn(t, fstest.MapFS{"a/a.go": file, "a/a_test.go": file, "a/internal/a.go": file, "apis/a.go": file})
	if want := []string{"a.F", "a.T", "a.T.M"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestExportedFieldsAreFound(t *testing.T) {
	for source, want := range map[string]string{
		`type T struct{ A, b, C int }`:                                "a.T a.T.A a.T.C",
		`type T struct{ *sync.Mutex; List[time.Time]; hidden }`:       "a.T a.T.Mutex a.T.List",
		`type T struct{ A []struct{ B, c int }; d struct{ E int } }`:  "a.T a.T.A a.T.A.B",
		`type T struct{ A func(B int) }`:                              "a.T a.T.A",
		`type t struct{ A int }; func F() { type L struct{ B int } }`: "a.F",
	} {
		got := exportsIn(t, fstest.MapFS{"a/a.go": {Data: []byte("package a; " + source)}})
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%s: got %v, want %s", source, got, want)
		}
	}
}

// exportsIn returns the functions, types, methods and fields that other modules can name, apart from API types.
func exportsIn(t *testing.T, pkg fs.FS) (names []string) {
	t.Helper()
	err := fs.WalkDir(pkg, ".", func(name string, _ fs.DirEntry, err error) error {
		if base := path.Base(name); name == "apis" || base == "internal" || base == "testdata" {
			return fs.SkipDir
		}
		if err != nil || path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(pkg, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		for _, exported := range exportsOf(file) {
			names = append(names, path.Dir(name)+"."+exported)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

func exportsOf(file *ast.File) (names []string) {
	ast.Inspect(file, func(node ast.Node) bool {
		switch declared := node.(type) {
		case *ast.TypeSpec:
			if name := declared.Name.Name; ast.IsExported(name) {
				names = append(names, name)
				names = append(names, fieldsOf(name, declared.Type)...)
			}
		case *ast.FuncDecl:
			name := declared.Name.Name
			if declared.Recv != nil {
				name = typeName(declared.Recv.List[0].Type) + "." + name
			}
			if ast.IsExported(name) && declared.Name.IsExported() {
				names = append(names, name)
			}
		case *ast.BlockStmt:
			return false
		}
		return true
	})
	return names
}

// fieldsOf includes embedded fields, and those of nested structs that have no name.
func fieldsOf(owner string, of ast.Expr) (names []string) {
	ast.Inspect(of, func(node ast.Node) bool {
		declared, isStruct := node.(*ast.StructType)
		if !isStruct {
			return true
		}
		for _, field := range declared.Fields.List {
			if len(field.Names) == 0 && ast.IsExported(typeName(field.Type)) {
				names = append(names, owner+"."+typeName(field.Type))
			}
			for _, name := range field.Names {
				if name.IsExported() {
					names = append(names, owner+"."+name.Name)
					names = append(names, fieldsOf(owner+"."+name.Name, field.Type)...)
				}
			}
		}
		return false
	})
	return names
}

// typeName is T for *pkg.T[K].
func typeName(of ast.Expr) string {
	name, _, _ := strings.Cut(types.ExprString(of), "[")
	return name[strings.LastIndexAny(name, "*.")+1:]
}
