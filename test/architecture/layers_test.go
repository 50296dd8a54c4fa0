package architecture

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// layer is a height in the module. A package imports only from its own layer and from lower ones.
type layer int

const (
	below  layer = iota // the groups of internal/ that pkg/ is built from, and the foundations
	public              // the rest of pkg/
	above               // the groups of internal/ that are built from pkg/
)

// placement is the layer of a folder, with all below it, and the reason.
type placement struct {
	layer  layer
	reason string
}

// layers has each folder of internal/. The longest folder that a path is in counts.
var layers = map[string]placement{
	"internal/server":      {above, "it assembles krop serve from all other parts"},
	"internal/agent":       {above, "it is a program of its own, and a client of krop's APIs"},
	"internal/commands":    {above, "they are what users run, and no part of a server"},
	"internal/kinds":       {above, "blueprints and instances work without them, and reach them through interfaces"},
	"internal/controllers": {above, "they act on what requests have stored, and are reached through interfaces"},

	"pkg": {public, "it serves, composes and reconciles instances"},

	"internal/api":         {below, "server, agent and commands must read an object alike"},
	"internal/admission":   {below, "a write asks it before anything is stored"},
	"pkg/deletion":         {below, "everything that deletes asks the same rule"},
	"pkg/compose/pass":     {below, "each subject of a pass gets what it needs from pkg/compose, and cannot reach the rest"},
	"internal/storage":     {below, "it keeps bytes, whatever they mean"},
	"pkg/concurrent":       {below, "everybody waits and queues"},
	"internal/clients":     {below, "they reach other servers, whoever asks"},
	"pkg/message/progress": {below, "any long task may report its steps"},
	"internal/testing":     {below, "the tests of every layer wait in one way"},

	// The foundations have released paths, and so stay in pkg/.
	"pkg/apis":         {below, "everybody needs the API's types"},
	"pkg/budget":       {below, "everybody keeps bounds"},
	"pkg/engine":       {below, "it is pure"},
	"pkg/plane":        {below, "it is a client of other servers"},
	"pkg/storage/etcd": {below, "it keeps bytes, whatever they mean"},
}

// upward are the imports that go against the layers. from is a file or a folder, and to are packages.
var upward = []struct {
	from   string
	to     []string
	reason string
}{
	{
		"internal/cli", []string{"internal/migrate/crdimport", "internal/migrate/crossplane", "internal/manifest", "internal/cli/testcase", "internal/agent/connect", "pkg/apis/agent/v1alpha1"},
		"it belongs with the commands, but its path is released",
	},
	{
		"pkg/gc/forwarded.go", []string{"pkg/controllers/blueprintloop", "pkg/controllers/kindwatch"},
		"its deprecated names are released, and have to keep working",
	},
	{
		"pkg/registry/policy", []string{"pkg/registry", "pkg/registry/instance", "pkg/registry/kind"},
		"it works on served kinds, but released configurations in pkg/ have its types",
	},
	{
		"pkg/registry/orphan", []string{"pkg/registry", "pkg/registry/kind"},
		"it stores a kind, but released configurations in pkg/ have its ledger",
	},
}

func placementOf(path string) (_ placement, found bool) {
	for ; path != "."; path = filepath.Dir(path) {
		if placed, ok := layers[path]; ok {
			return placed, true
		}
	}
	return placement{}, false
}

func TestEachFolderOfInternalHasALayer(t *testing.T) {
	for path := range load(t) {
		if _, found := placementOf(strings.TrimPrefix(path, module+"/")); !found && under(path, []string{module + "/internal"}) {
			t.Errorf("%s is in no group: move it into one, or say in layers whether it is above or below pkg/", path)
		}
	}
	for folder := range layers {
		if _, err := os.Stat(filepath.Join("../..", folder)); err != nil {
			t.Error(err)
		}
	}
}

func TestNoImportGoesUpward(t *testing.T) {
	found := upwardImports(t)
	for _, exception := range upward {
		for _, to := range exception.to {
			before := len(found)
			found = slices.DeleteFunc(found, func(i fileImport) bool { return i.path == to && under(i.file, []string{exception.from}) })
			if len(found) == before {
				t.Errorf("%s no longer imports %s: remove the exception (%s)", exception.from, to, exception.reason)
			}
		}
	}
	for _, each := range found {
		from, _ := placementOf(each.file)
		to, _ := placementOf(each.path)
		t.Errorf("%s (%s)\n\timports from a higher layer: %s (%s)", each.file, from.reason, each.path, to.reason)
	}
}

// fileImport has paths within the module.
type fileImport struct{ file, path string }

// upwardImports leaves out tests, which may assemble whatever they need.
func upwardImports(t *testing.T) (found []fileImport) {
	t.Helper()
	for path, unit := range load(t) {
		folder := strings.TrimPrefix(path, module+"/")
		from, isPlaced := placementOf(folder)
		if !isPlaced {
			continue
		}
		for _, name := range unit.files {
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
			if err != nil {
				t.Fatal(err)
			}
			for _, spec := range file.Imports {
				imported := strings.TrimPrefix(strings.Trim(spec.Path.Value, `"`), module+"/")
				if to, _ := placementOf(imported); to.layer > from.layer {
					found = append(found, fileImport{filepath.Join(folder, filepath.Base(name)), imported})
				}
			}
		}
	}
	return found
}
