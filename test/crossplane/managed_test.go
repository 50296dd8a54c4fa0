package crossplane

import (
	"fmt"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
)

func TestTheGuidesBlueprintWithAManagedResourceRenders(t *testing.T) {
	page, err := manual.Read("docs/migrate/from-crossplane.md")
	if err != nil {
		t.Fatal(err)
	}
	blueprint, err := page.Find("yaml", "kind: ObjectStore")
	if err != nil {
		t.Fatal(err)
	}
	files := []string{
		"-f", write(t, "blueprint.yaml", blueprint),
		"-f", write(t, "photos.yaml", "{apiVersion: example.org/v1alpha1, kind: ObjectStore, metadata: {namespace: default, name: photos}, spec: {}}"),
		"--schemas", write(t, "crd.yaml", fmt.Sprintf(definition, "s3.aws.m.upbound.io", "v1beta1", "Bucket", "buckets", "Namespaced")),
	}
	if out, said, err := krop(append([]string{"validate"}, files...)...); err != nil {
		t.Fatal(err, out, said)
	}
	out, said, err := krop(append([]string{"render"}, files...)...)
	for _, want := range []string{"kind: Bucket", "namespace: buckets", "name: photos-", "region: eu-central-1", "writeConnectionSecretToRef:\n    name: photos-"} {
		if err != nil || !strings.Contains(out, want) {
			t.Fatalf("want %q, got %v:\n%s%s", want, err, out, said)
		}
	}
}
