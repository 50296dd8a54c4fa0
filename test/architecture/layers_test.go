package architecture

import (
	"slices"
	"strings"
	"testing"
)

// layers are the folders of the product, from top to bottom. docs/architecture.md shows the same order.
var layers = []string{
	"cmd/krop",
	// What is built on the core.
	"internal/server", "internal/cli", "internal/ui", "internal/migrate", "internal/check", "internal/install", "internal/client",
	"internal/manifest", "internal/agent", "internal/kinds",
	// The core.
	"pkg/apiserver", "pkg/gc", "pkg/controllers", "pkg/registry", "pkg/compose", "pkg/kcp", "pkg/workload", "pkg/deletion", "pkg/sharedhost", "pkg/plane",
	"pkg/storage", "pkg/engine", "pkg/transport", "pkg/events", "pkg/concurrent", "pkg/message", "pkg/budget", "pkg/version",
	// Files that are built into the binary, and the types of the API.
	"manifests", "schemas", "pkg/apis",
}

// layerOf is -1 for a package in none of the layers.
func layerOf(path string) int {
	return slices.IndexFunc(layers, func(folder string) bool { return under(path, []string{module + "/" + folder}) })
}

// Tests may import whatever they need, and so may planetest, which only they use.
func TestEachFolderImportsOnlyThoseBelowIt(t *testing.T) {
	for path, unit := range load(t) {
		if !under(path, product) || path == module+"/pkg/plane/planetest" {
			continue
		}
		if layerOf(path) < 0 {
			t.Errorf("%s is in no layer: move it into the folder of its subject", path)
		}
		for _, imported := range unit.imports {
			if strings.HasPrefix(imported, module+"/") && layerOf(imported) < layerOf(path) {
				t.Errorf("%s imports %s, which is not below it", path, imported)
			}
		}
	}
}
