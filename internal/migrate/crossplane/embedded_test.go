package crossplane

import (
	"testing"

	"k8s.io/kube-openapi/pkg/validation/spec"
)

func TestAnEmbeddedResourceKeepsUndeclaredMetadata(t *testing.T) {
	for isEmbedded, want := range map[bool]string{true: "", false: "metadata.labels"} {
		object := new(spec.Schema).SetProperty("metadata", *new(spec.Schema).SetProperty("name", *spec.StringProperty()))
		object.AddExtension("x-kubernetes-embedded-resource", isEmbedded)
		if got := firstUnknown(object, []string{"metadata", "labels"}); got != want {
			t.Errorf("embedded: %t, unknown: %q", isEmbedded, got)
		}
	}
}
