package cli_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
)

func TestRejectedExamplesAreRejectedWithoutAServer(t *testing.T) {
	const example = "../../examples/database/"
	for file, want := range map[string]string{
		"child-refused": "metadata.name", "expression-fails": "spec.storage", "rule-violated": "spec.users", "wrong-type": "spec.connections",
	} {
		for _, command := range []string{"validate", "render"} {
			if said := run(command, "-f", example+"provider", "-f", example+"refused/"+file+".yaml"); !strings.Contains(said, want) || !strings.Contains(said, "Error") {
				t.Errorf("%s %s: %s", command, file, said)
			}
		}
	}
}

func TestServerIsAskedForABlueprintOfKroAsOneOfKrop(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			http.NotFound(w, r)
			return
		}
		if body, _ := io.ReadAll(r.Body); strings.Contains(string(body), "kro.run") || r.URL.Query().Get("dryRun") != "All" {
			t.Errorf("%s: %s", r.URL, body)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(http.StatusUnprocessableEntity)
		_, _ = io.WriteString(w, `{"apiVersion": "v1", "kind": "Status", "status": "Failure", "reason": "Invalid", "code": 422,
			"details": {"causes": [{"field": "spec.schema", "message": "forced"}]}}`)
	}))
	defer server.Close()
	t.Chdir(t.TempDir())
	for name, text := range map[string]string{
		"config":   "{current-context: c, contexts: [{name: c, context: {cluster: c}}], clusters: [{name: c, cluster: {server: '" + server.URL + "'}}]}",
		"rgd.yaml": "apiVersion: kro.run/v1alpha1\nkind: ResourceGraphDefinition\nmetadata: {name: a}\nspec:\n  schema: {apiVersion: v1, kind: A}\n",
	} {
		if err := os.WriteFile(name, []byte("---\n"+text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if said := run("validate", "-f", "rgd.yaml", "--server", "--kubeconfig", "config"); !strings.Contains(said, "rgd.yaml:6: spec.schema: forced\nError") {
		t.Error(said)
	}
}

func TestAnInvalidInstanceFailsUnlessItsFolderLeavesItsBlueprintOpen(t *testing.T) {
	example := os.DirFS("../../examples/project")
	folder := t.TempDir()
	if err := os.CopyFS(folder, example); err != nil {
		t.Fatal(err)
	}
	t.Chdir(folder)
	check := func(fails bool, args string) {
		t.Helper()
		said := run(strings.Fields("validate " + args)...)
		if strings.Contains(said, "Error") != fails || !strings.Contains(said, "spec.tier") || strings.Contains(said, `"broken" is valid`) {
			t.Errorf("%s: want the mistake named, and failure %t:\n%s", args, fails, said)
		}
	}
	check(false, "-f .")
	check(true, "-f . -f ./invalid.yaml")
	check(true, "-f blueprint.yaml -f blueprint-v2.yaml -f invalid.yaml")
	if err := os.Remove("blueprint-v2.yaml"); err != nil {
		t.Fatal(err)
	}
	check(true, "-f .")
	check(true, "-f . -f ./blueprint.yaml")
}
