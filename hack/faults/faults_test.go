package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"
)

// make test-faults is outside CI. This keeps its faults from going stale.
func TestEachFaultFitsTheSourceAndNamesATestOfMakeTest(t *testing.T) {
	t.Chdir("../..")
	faults, err := load()
	if err != nil || len(faults) == 0 {
		t.Fatalf("%d faults: %v", len(faults), err)
	}
	names := map[string]bool{}
	for _, f := range faults {
		if f.Name == "" || names[f.Name] || f.Breaks == "" {
			t.Errorf("%+v needs a name of its own, and has to say what it breaks", f)
		}
		names[f.Name] = true
		if _, err := f.source(); err != nil {
			t.Errorf("%s: %v", f.Name, err)
		}
		if exec.CommandContext(t.Context(), "git", "grep", "--untracked", "-q", "^func "+f.Test+"(", "--", ":(glob)"+f.Package+"/*_test.go").Run() != nil {
			t.Errorf("%s: %s has no %s", f.Name, f.Package, f.Test)
		}
		if strings.HasPrefix(f.Package, "test/") || strings.HasPrefix(f.Test, "TestLong") || strings.HasPrefix(f.Test, "TestEndToEnd") {
			t.Errorf("%s: name a quick test in a package of the product", f.Name)
		}
	}
}

func TestOnlyAFailureOfTheNamedTestCatchesAFault(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.CopyFS(".", fstest.MapFS{
		"go.mod": {Data: []byte("module example")},
		"a.go":   {Data: []byte("package a; const kept = true")},
		"a_test.go": {Data: []byte(`package a; import "testing"
			func TestKept(t *testing.T) { if !kept { t.Fail() } }
			func TestBroken(t *testing.T) { t.Fail() }`)},
	}); err != nil {
		t.Fatal(err)
	}
	for with, isCaught := range map[string]bool{"false": true, "1 == 1": false, "does not compile": false} {
		if err := checkCaught(t.Context(), fault{File: "a.go", Replace: "true", With: with, Test: "TestKept"}); (err == nil) != isCaught {
			t.Errorf("%s: %v", with, err)
		}
	}
	for test, passes := range map[string]bool{"TestKept": true, "TestBroken": false} {
		if err := checkUnchanged(t.Context(), []fault{{Test: test}}); (err == nil) != passes {
			t.Errorf("%s without a fault: %v", test, err)
		}
	}
}
