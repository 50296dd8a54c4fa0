package packages

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestCompatibilityTableIsThatOfTheTests compares the first row of the table with what krop is built from and tested with.
func TestCompatibilityTableIsThatOfTheTests(t *testing.T) {
	page, err := os.ReadFile("../../docs/admin/install.md")
	must(t, err)
	_, row, found := strings.Cut(string(page), "\n| main |")
	row, _, _ = strings.Cut(row, "\n")
	if !found {
		t.Fatal("docs/admin/install.md has no row for main")
	}
	for _, part := range []struct{ file, module, name string }{
		{"../../hack/kcp/go.mod", "github.com/kcp-dev/kcp", "v"},
		{"../../hack/kube/go.mod", "k8s.io/kubernetes", "tested with v"},
		{"../../go.mod", "github.com/kubernetes-sigs/kro", "kro v"},
	} {
		modules, err := os.ReadFile(part.file)
		must(t, err)
		version := regexp.MustCompile(regexp.QuoteMeta(part.module) + ` v(\d+\.\d+)`).FindSubmatch(modules)
		if version == nil {
			t.Errorf("%s doesn't name %s", part.file, part.module)
		} else if want := part.name + string(version[1]); !strings.Contains(row, want) {
			t.Errorf("the row is%s\nwant %s", row, want)
		}
	}
}
