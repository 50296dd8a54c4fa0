package tutorials

import (
	"os"
	"path/filepath"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
)

func TestTheGuideToTestingWorksAsShownWithoutAServer(t *testing.T) {
	dir := unpack(t, "krop")
	must(t, os.Mkdir(filepath.Join(dir, "tests"), 0o700))
	must(t, os.Mkdir(filepath.Join(dir, ".playground"), 0o700))
	must(t, os.WriteFile(filepath.Join(dir, ".playground", "consumer2.kubeconfig"), nil, 0o600))
	example, err := manual.Read("docs/kinds/resourcegraphdefinition.md")
	must(t, err)
	for name, part := range map[string]string{"webapp.yaml": "name: webapps", "blog.yaml": "name: blog"} {
		text, err := example.Find("yaml", part)
		must(t, err)
		must(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	newReader(t, dir).follow(lesson{page: "docs/providers/test-a-blueprint.md", failing: []string{"typo.yaml", "krop test tests", "edit.case.yaml"}})
}
