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
const latestRelease = "a99e00fc"

// newExports are the names that pkg/ has gained since then, by the reason why they can't be internal.
var newExports = map[string][]string{
	"the planner finds data, and composer, loop and deletion rule must judge by the same signs": {
		"engine.DataFinding", "engine.DataFinding.IsOpen", "engine.DataFinding.Reviewed", "engine.DataInRow", "engine.IsCustom",
		"engine.NodePlan.DataFound", "engine.Program.AllWarnings", "engine.Program.MayHoldData", "engine.Program.NodeOf", "engine.Program.ReviewData",
	},
	"generated keys are a field of Node, which the compiler fills and the composer reads": {
		"engine.GeneratedKey", "engine.GeneratedKey.Placeholder",
		"engine.Node.HideGenerated", "engine.Node.LacksGenerated", "engine.Node.PlanGenerated", "engine.Node.WithGenerated",
	},
	"the released Evaluation can't get another method, and the compiler asserts that it has this one": {"engine.Exclusions"},
	"another package needs what only the private state of a released type can do": {
		"compose.Composer.IsCurrent", "compose.Composer.Safeguard", "engine.Plan.IsExcludedWithDependency", "gc.InstanceController.Neighbours",
		"kcp.Client.EnsureRoute", "kcp.Client.SetOperations", "kcp.Ownership.ConfirmOwners",
		"registry/etcd.Values.PutIf", "registry/instance.PlaneNamespaces.UID",
	},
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

// exportsIn returns the functions, types and methods that other modules can name, apart from API types.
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
	ast.FileExports(file)
	ast.Inspect(file, func(node ast.Node) bool {
		switch declared := node.(type) {
		case *ast.TypeSpec:
			names = append(names, declared.Name.Name)
		case *ast.FuncDecl:
			name := declared.Name.Name
			if declared.Recv != nil {
				receiver, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(declared.Recv.List[0].Type), "*"), "[")
				name = receiver + "." + name
			}
			if ast.IsExported(name) {
				names = append(names, name)
			}
		case *ast.BlockStmt:
			return false
		}
		return true
	})
	return names
}
