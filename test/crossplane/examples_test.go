package crossplane

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/internal/cli"
	"go.opendefense.cloud/krop/internal/manifest/builtin"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
)

// outcome is what comes of an example: texts in the output of krop render, or the error that stops it.
type outcome struct {
	renders []string
	fails   string
	// waits is said instead of any object. The example has what it reads in an older version.
	waits string
}

func renders(texts ...string) outcome { return outcome{renders: texts} }

// outcomes has every folder with a Composition in the modules' examples.
var outcomes = map[testbed.FunctionProgram]map[string]outcome{
	testbed.PatchAndTransform: {
		".":         renders("kind: Bucket", "region: us-east-2"),
		"multistep": renders("kind: BucketACL", "acl: private", "region: eu-north-1"),
	},
	testbed.GoTemplating: {
		"conditions":                             renders("TestCondition=False", "DatabaseReady=True"),
		"context":                                {waits: "EnvironmentConfig example-config does not exist"},
		"custom-delims":                          renders("test-user-1", "sample-access-key-secret-1", "kind: Secret", "dummy: cool-status"),
		"environment":                            {fails: "their kinds are not known"},
		"extra-resources":                        renders("bucket: random-bucket-id"),
		"filesystem":                             {fails: "their kinds are not known"},
		"functions/fromYaml":                     renders("dummy: value2"),
		"functions/getComposedConnectionDetails": renders("name: example-u3w66fi54zw2xqbq-accesskey-secret-1", "name: example-connection-secret"),
		"functions/getComposedResource":          renders("kind: FlexibleServerConfiguration"),
		"functions/getCompositeResource":         renders("adminLogin: admin", "location: eastus"),
		"functions/getCredentialData":            renders(`context.username: "foo"`),
		"functions/getExtraResources":            renders("bucket: random-bucket-id"),
		"functions/getExtraResourcesFromContext": renders("bucket: random-bucket-id"),
		"functions/getResourceCondition":         renders("projectId: abcdef", "reason: xr foo"),
		"functions/include":                      {fails: "nginx-deployment"},
		"functions/toYaml":                       renders("scalar3: 123"),
		"inline":                                 renders("test-user-1", "sample-access-key-secret-1", "kind: Secret", "dummy: cool-status"),
		"inline-templates":                       {fails: "no CompositeResourceDefinition of this kind was read"},
		"recursive":                              {fails: "can't produce its own kind"},
	},
}

// krop returns standard output and standard error.
func krop(args ...string) (out, said string, err error) {
	var stdout, stderr strings.Builder
	root := &cobra.Command{Use: "krop", SilenceUsage: true, SilenceErrors: true}
	cli.AddTo(root)
	root.SetOut(&stdout)
	root.SetErr(&stderr)
	root.SetArgs(args)
	err = root.Execute()
	return stdout.String(), stderr.String(), err
}

// start returns the flags for both functions.
func start(t *testing.T) (flags []string) {
	t.Helper()
	for program := range outcomes {
		function, err := testbed.StartFunction(t.Context(), testbed.FunctionOptions{Program: program})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			if err := function.Close(); err != nil {
				t.Error(err)
			}
		})
		flags = append(flags, "--function="+strings.TrimPrefix(string(program), "function-")+"="+function.Address())
	}
	return flags
}

func write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestTheExamplesOfThePublicFunctions(t *testing.T) {
	functions, working, all := start(t), 0, 0
	for program, expected := range outcomes {
		module, err := testbed.FunctionModule(program)
		if err != nil {
			t.Fatal(err)
		}
		root := filepath.Join(module, "example")
		folders := examplesIn(t, root)
		if all += len(folders); len(folders) != len(expected) {
			t.Errorf("%s has the examples %v", program, folders)
		}
		for _, folder := range folders {
			want := expected[folder]
			if len(want.renders) > 0 {
				working++
			}
			t.Run(string(program)+"/"+folder, func(t *testing.T) {
				said, err := importAndRender(t, filepath.Join(root, folder), functions)
				missing := slices.ContainsFunc(want.renders, func(text string) bool { return !strings.Contains(said, text) })
				if (err != nil) != (want.fails != "") || missing || !strings.Contains(fmt.Sprint(said, err), want.fails+want.waits) {
					t.Errorf("want %+v, got %v:\n%s", want, err, said)
				}
			})
		}
	}
	page, err := manual.Read("docs/tested.md")
	if figure := fmt.Sprintf("%d of the %d examples", working, all); err != nil || !strings.Contains(page.Text, figure) {
		t.Errorf("docs/tested.md does not say %q: %v", figure, err)
	}
}

func examplesIn(t *testing.T, root string) (folders []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(root), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && strings.HasPrefix(entry.Name(), "composition") && !slices.Contains(folders, filepath.Dir(path)) {
			folders = append(folders, filepath.Dir(path))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return folders
}

// importAndRender changes no file of the example. It returns what the last command has printed.
func importAndRender(t *testing.T, folder string, functions []string) (string, error) {
	t.Helper()
	files, _ := filepath.Glob(filepath.Join(folder, "*.yaml"))
	importing, rendering := []string{"import"}, []string{"render", "-v"}
	for _, file := range files {
		switch name := filepath.Base(file); {
		case strings.HasPrefix(name, "composition"), name == "xrd.yaml", name == "functions.yaml":
			importing = append(importing, "-f", file)
		case name != "kustomization.yaml":
			importing, rendering = append(importing, "--example", file), append(rendering, "-f", file)
		}
	}
	blueprint, said, err := krop(append(importing, functions...)...)
	if t.Log(blueprint, said); err != nil {
		return said, err
	}
	rendering = append(rendering, "-f", write(t, "blueprint.yaml", blueprint), "--schemas", write(t, "crds.yaml", definitionsFor(t, blueprint)))
	out, said, err := krop(append(rendering, functions...)...)
	t.Log(said, out)
	return said + out, err
}

// definitionsFor stands in for the CustomResourceDefinitions of Crossplane's providers, which the examples don't contain.
func definitionsFor(t *testing.T, text string) string {
	t.Helper()
	var blueprint v1alpha1.ResourceGraphDefinition
	if err := yaml.Unmarshal([]byte(text), &blueprint); err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	for _, resource := range blueprint.Spec.Resources {
		var gvk schema.GroupVersionKind
		if produced := resource.Produced; produced != nil {
			gvk = schema.FromAPIVersionAndKind(produced.APIVersion, produced.Kind)
		} else {
			gvk = schema.FromAPIVersionAndKind(resource.ExternalRef.APIVersion, resource.ExternalRef.Kind)
		}
		scope := "Cluster"
		if strings.Contains(gvk.Group, ".m.") {
			scope = "Namespaced"
		}
		if !builtin.IsBuiltIn(gvk) {
			fmt.Fprintf(&out, definition, gvk.Group, gvk.Version, gvk.Kind, strings.ToLower(gvk.Kind)+"s", scope)
		}
	}
	return out.String()
}

const definition = `---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[4]s.%[1]s}
spec:
  group: %[1]s
  names: {kind: %[3]s, plural: %[4]s}
  scope: %[5]s
  versions:
  - name: %[2]s
    served: true
    storage: true
    schema:
      openAPIV3Schema:
        type: object
        properties:
          spec: {type: object, x-kubernetes-preserve-unknown-fields: true}
          status:
            type: object
            properties:
              atProvider: {type: object, x-kubernetes-preserve-unknown-fields: true}
              conditions:
                type: array
                items: {type: object, properties: {type: {type: string}, status: {type: string}}}
`
