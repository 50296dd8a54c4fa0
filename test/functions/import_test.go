package functions

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/testbed"
)

// xrs is the name of the imported blueprint, and of its export.
const xrs = "xrs.example.crossplane.io"

// ofXRs is a command that prints a field of all consumers' children.
func ofXRs(kinds, field string) string {
	return "get " + kinds + " -l krop.opendefense.cloud/blueprint=" + xrs + " -o go-template=<{{range.items}}{{." + field + "}},{{end}}>"
}

// importBuckets publishes the public Composition that chains both functions, and returns the folder that it is in.
func importBuckets(provider, host terminal) (folder string) {
	t := provider.t
	t.Helper()
	module, err := testbed.FunctionModule(testbed.PatchAndTransform)
	must(t, err)
	folder = filepath.Join(module, "example", "multistep")
	host.run("apply -f testdata/buckets-host.yaml")
	host.run("wait --for=condition=Established crd --all")
	imported, err := bed.Kubectl(provider.user).Run(t.Context(), "krop", "import",
		"-f", "testdata/buckets-xrd.yaml", "-f", filepath.Join(folder, "composition.yaml"), "--schemas", "testdata/buckets-host.yaml")
	must(t, err)
	t.Log(imported.Stdout, imported.Stderr)
	provider.apply(imported.Stdout)
	return folder
}

func TestAPublicCompositionServesTwoConsumersAndSurvivesABrokenFunction(t *testing.T) {
	provider, consumer, host := scene(t)
	consumers := []terminal{consumer, {t, testbed.Consumer2}}
	example := filepath.Join(importBuckets(provider, host), "xr.yaml")
	for _, consumer := range consumers {
		must(t, bed.Bind(t.Context(), consumer.user, testbed.Provider, xrs))
		consumer.run("apply -f " + example)
	}
	consumers[1].run(`patch xr example-xr --type=merge -p {"spec":{"location":"US"}}`)
	const kinds = "buckets,bucketacls"
	host.run(ofXRs("bucketacls", "spec.forProvider"), "map[acl:private bucketSelector:map[matchLabels:", "region:eu-north-1]", "us-east-2")
	// What Crossplane's provider would do.
	for name := range strings.FieldsSeq(host.run("get -o name " + kinds)) {
		host.run("patch " + name + ` --type=merge -p {"status":{"conditions":[{"type":"Ready","status":"True"}]}}`)
	}
	for _, consumer := range consumers {
		consumer.run("wait --for=condition=Ready xr/example-xr --timeout=2m")
	}
	versions := ofXRs(kinds, "metadata.resourceVersion")
	before := host.run(versions)

	// With this option, it fails on every template.
	broken := ownFunction(t, testbed.FunctionOptions{Program: testbed.GoTemplating, Name: "go-templating-2", Flags: []string{"--default-options=missingkey=explode"}})
	provider.apply(broken.Manifest("go-templating-2"))
	const upgrade = "patch rgd " + xrs + ` --type=json -p [{"op":"replace","path":"/spec/pipeline/steps/1/function","value":"go-templating-2"}]`
	provider.run(upgrade)
	stopped := provider.fails("", "krop rollout status --timeout=2m rgd/"+xrs, "revision 2 has stopped", `step "render-templates"`, "cannot apply template options")
	// A line of progress names the same instance, unless the rollout had stopped before the command began.
	if named := slices.Compact(regexp.MustCompile(`default/example-xr in workspace \w+`).FindAllString(stopped, -1)); len(named) != 1 {
		t.Errorf("the rollout has reached %q, want one instance", named)
	}
	for _, consumer := range consumers {
		consumer.run("wait --for=condition=Ready xr/example-xr --timeout=0")
	}
	host.run(versions, before)

	provider.run("krop rollback rgd/" + xrs)
	provider.run("krop rollout status --timeout=2m rgd/"+xrs, "successfully rolled out")
	broken.Kill()
	consumer.run(`patch xr example-xr --type=merge -p {"spec":{"acl":"public-read"}}`)
	host.run(ofXRs("bucketacls", "spec.forProvider.acl"), "public-read", "private")
	for _, consumer := range consumers {
		consumer.run("delete xr example-xr")
	}
	host.run(versions, "<>")
}
