package knownkinds

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"
)

func TestEachReleaseKeepsWhatItsControllerKeeps(t *testing.T) {
	kept := map[string][]string{
		"helmreleases":   {"annotations: {helm.sh/resource-policy: keep}"},
		"kustomizations": {"annotations: {kustomize.toolkit.fluxcd.io/prune: disabled}", "labels: {kustomize.toolkit.fluxcd.io/prune: Disabled}"},
	}
	keeps := func(release *Release, metadata string) bool {
		object := &unstructured.Unstructured{}
		if err := yaml.Unmarshal([]byte("metadata: {"+metadata+"}"), &object.Object); err != nil {
			t.Fatal(err)
		}
		return release.KeepsWhen.Holds(object)
	}
	for _, row := range All() {
		if row.Release == nil {
			continue
		}
		release := ReleaseOf(schema.GroupResource{Group: row.Group, Resource: row.Release.Resource})
		if len(kept[release.Resource]) == 0 || keeps(release, "labels: {a: b}") {
			t.Errorf("the row %q needs cases, and must not keep every object", row.Name)
		}
		for _, metadata := range kept[release.Resource] {
			if !keeps(release, metadata) {
				t.Errorf("%s: an object with %s is not kept", row.Name, metadata)
			}
		}
	}
}
