package reasons

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// These files and reasons are about other kinds, or only about events. All others need an entry.
var (
	otherFiles = strings.Fields(`admission.go exportidentity.go function.go functionimage.go gitops.go host.go operation.go operationrun.go
		owners.go package.go shards.go withdrawal.go`)
	otherReasons = strings.Fields(`Compiled CompileFailed Cycle Published PublishFailed Serving NoBinding NotRouted RolesMissing ConsumersNotApart
		RolloutProgressing RolloutWaiting RolloutPaused RolloutStopped DefaultInstanceRejected ChildFailed Adopted DeletionBlocked FunctionResult
		SessionOpened RunRequested`)
)

func declaredReasons(t *testing.T) (declared []string) {
	t.Helper()
	paths, err := filepath.Glob("../../../pkg/apis/krop/v1alpha1/*.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if slices.Contains(otherFiles, filepath.Base(path)) {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		for node := range ast.Preorder(file) {
			spec, isValue := node.(*ast.ValueSpec)
			if !isValue || !strings.HasPrefix(spec.Names[0].Name, "Reason") {
				continue
			}
			reason, err := strconv.Unquote(spec.Values[0].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatal(err)
			}
			declared = append(declared, reason)
		}
	}
	return declared
}

func TestEachReasonHasAnEntry(t *testing.T) {
	declared := declaredReasons(t)
	for _, reason := range declared {
		if _, has := table[reason]; has == slices.Contains(otherReasons, reason) {
			t.Errorf("%s needs an entry in table.go, or else a place in otherReasons if no instance and no row has it", reason)
		}
	}
	for reason := range table {
		if !slices.Contains(declared, reason) {
			t.Errorf("%s has an entry, but is not declared for instances", reason)
		}
	}
}

func TestEachEntryIsComplete(t *testing.T) {
	for reason, entry := range table {
		if entry.Phrase == "" || entry.Advice == (Advice{}) {
			t.Errorf("%s needs a phrase and advice", reason)
		}
		if entry.ProvidersSee && entry.Notice == "" {
			t.Errorf("%s needs the type of the condition in which providers see it", reason)
		}
	}
}
