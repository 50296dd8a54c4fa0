package cli_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/schemas"
)

func TestInitWritesFilesThatValidateWithoutAWarningAndRender(t *testing.T) {
	for name, want := range map[string]struct{ kind, plural string }{
		"web-app":    {"WebApp", "webapps"},
		"policy":     {"Policy", "policies"},
		"PostgreSQL": {"PostgreSQL", "postgresqls"},
		"s3-bucket":  {"S3Bucket", "s3buckets"},
		"function":   {"Function", "functions"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if said := run("init", name, "--group=apps.example.com"); !strings.Contains(said, "krop bind root:provider:"+want.plural+".apps.example.com\n") {
				t.Fatal(said)
			}
			valid := fmt.Sprintf("%[1]s/blueprint.yaml: %s is valid\n%[1]s/instance.yaml: %[3]s \"example\" is valid\n", name, want.plural, want.kind)
			if said := run("validate", "-f", name); said != valid {
				t.Errorf("got:\n%swant:\n%s", said, valid)
			}
			if said := run("test", name); !strings.HasSuffix(said, "2 cases passed\n") {
				t.Error(said)
			}
			if said := run("render", "-f", name); !strings.Contains(said, "size: small") || strings.Contains(strings.ToLower(said), "warning") {
				t.Error(said)
			}
		})
	}
}

func TestInitWritesTheSchemaThatTheBlueprintNames(t *testing.T) {
	t.Chdir(t.TempDir())
	said := run("init", "app")
	blueprint, err := os.ReadFile("app/blueprint.yaml")
	if err != nil {
		t.Fatal(said, err)
	}
	line, _, _ := strings.Cut(string(blueprint), "\n")
	schema, err := os.ReadFile(filepath.Join("app", strings.TrimPrefix(line, "# yaml-language-server: $schema=")))
	if err != nil || string(schema) != schemas.Blueprint {
		t.Errorf("%s does not lead to the schema: %v", line, err)
	}
}

func TestTheWorkloadOfInitRendersOnceItIsUncommented(t *testing.T) {
	t.Chdir(t.TempDir())
	said := run("init", "app")
	blueprint, err := os.ReadFile("app/blueprint.yaml")
	if err != nil {
		t.Fatal(said, err)
	}
	rest, workload, _ := strings.Cut(string(blueprint), "uncomment the lines below.")
	if err := os.WriteFile("app/blueprint.yaml", []byte(rest+strings.ReplaceAll(workload, "\n  # ", "\n  ")), 0o600); err != nil {
		t.Fatal(err)
	}
	if said := run("render", "-f", "app"); !strings.Contains(said, "# server: on the host") || strings.Contains(said, "warning") {
		t.Error(said)
	}
	wantPrinted(t, "render -f app", "namespace: krop-default--")
	wantPrinted(t, "test app", "2 cases passed\n")
}

func TestInitOverwritesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	run("init", "app")
	for name, file := range map[string]string{"app": "app/blueprint.yaml", "file": "file"} {
		if err := os.WriteFile(file, []byte("mine"), 0o600); err != nil {
			t.Fatal(err)
		}
		said := run("init", name)
		if kept, err := os.ReadFile(file); string(kept) != "mine" || !strings.Contains(said, "already exists") {
			t.Errorf("%s has %q (%v) after: %s", file, kept, err, said)
		}
	}
}

func TestInitRejectsBadNamesAndWritesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	for want, cases := range map[string][]string{
		"not a valid name":          {"", ".", "a/b", "my app", "my_app", "app-", "123", "café"},
		"not a valid API group":     {"app|--group=", "app|--group=apps", "app|--group=Example.org", "app|--group=example.org/v1"},
		"does not read as a string": {"yes", "n", "off", "null", "true", "app|--group=1.5"},
		"cannot be used":            {strings.Repeat("a", 64), "resource-graph-definition", "list"},
	} {
		for _, args := range cases {
			if said := run(strings.Split("init|"+args, "|")...); !strings.HasPrefix(said, "Error") || !strings.Contains(said, want) {
				t.Errorf("%q: %s", args, said)
			}
		}
	}
	if left, err := os.ReadDir("."); err != nil || len(left) > 0 {
		t.Errorf("the folder has %v: %v", left, err)
	}
}
