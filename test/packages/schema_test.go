package packages

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"sigs.k8s.io/yaml"
)

// blueprints are the files below examples/ that have one, with the schema that their first line names.
func blueprints(t *testing.T) map[string]string {
	t.Helper()
	found := map[string]string{}
	err := filepath.WalkDir("../../examples", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".yaml" {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil || !bytes.Contains(text, []byte("kind: ResourceGraphDefinition\n")) {
			return err
		}
		first, _, _ := strings.Cut(string(text), "\n")
		schema, named := strings.CutPrefix(first, "# yaml-language-server: $schema=")
		if !named {
			t.Errorf("%s: the first line names no schema, so that editors don't check it", path)
			return nil
		}
		found[path] = filepath.Join(filepath.Dir(path), schema)
		return nil
	})
	if err != nil || len(found) == 0 {
		t.Fatalf("%d blueprints, %v", len(found), err)
	}
	return found
}

// check is what an editor does with a text.
func check(t *testing.T, schema string, text []byte) error {
	t.Helper()
	compiled, err := jsonschema.NewCompiler().Compile(schema)
	if err != nil {
		t.Fatal(err)
	}
	json, err := yaml.YAMLToJSON(text)
	if err != nil {
		t.Fatal(err)
	}
	document, err := jsonschema.UnmarshalJSON(bytes.NewReader(json))
	if err != nil {
		t.Fatal(err)
	}
	return compiled.Validate(document)
}

func TestEditorsAcceptTheExamples(t *testing.T) {
	for path, schema := range blueprints(t) {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := check(t, schema, text); err != nil {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestEditorsFindMistakes(t *testing.T) {
	path := "../../examples/project/blueprint.yaml"
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	for _, mistake := range []struct{ right, wrong, want string }{
		{"resources:", "resource:", "additional properties 'resource' not allowed"},
		{"target: provider", "target: providers", "value must be one of 'consumer', 'provider', 'host'"},
		{"target: provider", "targte: provider", "additional properties 'targte' not allowed"},
		{"kind: Project", "kind: project", "does not match pattern"},
		{"    apiVersion: v1alpha1\n", "", "missing property 'apiVersion'"},
		{"krop.opendefense.cloud/v1alpha1", "krop.opendefense.cloud/v1", "/apiVersion"},
		{"  name: projects", "  title: projects", "additional properties 'title' not allowed"},
	} {
		if !bytes.Contains(text, []byte(mistake.right)) {
			t.Fatalf("%s has no %q", path, mistake.right)
		}
		err := check(t, blueprints(t)[path], bytes.Replace(text, []byte(mistake.right), []byte(mistake.wrong), 1))
		if err == nil || !strings.Contains(err.Error(), mistake.want) {
			t.Errorf("%q: %v\nwant %s", mistake.wrong, err, mistake.want)
		}
	}
}

// TestReadmeShowsTheExample compares the blueprint on the page with the file that it names.
func TestReadmeShowsTheExample(t *testing.T) {
	page, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	file, err := os.ReadFile("../../examples/project/blueprint.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var quoted strings.Builder
	for line := range strings.Lines(string(file)) {
		if !strings.HasPrefix(line, "#") {
			quoted.WriteString(line)
		}
	}
	if !strings.Contains(string(page), quoted.String()) {
		t.Error("README.md quotes another blueprint than examples/project/blueprint.yaml has")
	}
}
