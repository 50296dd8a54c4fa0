package ui_test

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// go build uses the bundle that is committed, and needs no Node.
func TestBundleIsBuiltFromTheSources(t *testing.T) {
	t.Parallel()
	recorded, err := os.ReadFile("dist/SOURCES")
	if err != nil {
		t.Fatal(err)
	}
	files := []string{"../../ui/index.html", "../../ui/package-lock.json", "../../ui/vite.config.js"}
	sources, err := filepath.Glob("../../ui/src/*")
	if err != nil {
		t.Fatal(err)
	}
	var now strings.Builder
	for _, file := range slices.Sorted(slices.Values(append(files, sources...))) {
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&now, "%x  %s\n", sha256.Sum256(content), strings.TrimPrefix(file, "../../ui/"))
	}
	if diff := cmp.Diff(string(recorded), now.String()); diff != "" {
		t.Errorf("make ui has to be run:\n%s", diff)
	}
}
