package compose_test

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

func TestAnInstanceWithASafeguardGoesAndLeavesItsDataAsAnOrphan(t *testing.T) {
	for key, value := range map[string]string{
		v1alpha1.AnnotationProtected: "true", v1alpha1.AnnotationProtectedByUsage: "true", v1alpha1.AnnotationInstanceProtected: "true",
		v1alpha1.AnnotationDeletionPolicy: "Orphan", v1alpha1.AnnotationReleasedBy: "parent", v1alpha1.AnnotationOrphanChildren: "true",
	} {
		t.Run(key, func(t *testing.T) {
			f := withSteps(t, savedDisk+dumpJob)
			f.annotateInstance(key, value)
			f.beginDeletion()
			f.expectLeft("disk")
			if deletion.IsReleased(f.child("disk")) || f.jobs() != 0 || f.holdToken() != "" {
				t.Errorf("the data is released, the step has run, or the instance is held: %v", f.store.get().Object["status"])
			}
		})
	}
}

func TestProtectedDataIsReleasedWhenTheProviderOrTheBlueprintGoes(t *testing.T) {
	for _, isProviderLost := range []bool{true, false} {
		f := withSteps(t, savedDisk)
		before := f.child("disk")
		f.annotateInstance(v1alpha1.AnnotationProtected, "true")
		f.beginDeletion()
		request := f.request()
		request.ProviderLost = isProviderLost
		if !isProviderLost {
			fate.GoWithBlueprint(request.Instance)
		}
		done, _, err := f.composer.Teardown(t.Context(), request, f.store)
		f.succeeds(err)
		if left := f.configMaps(f.providerNamespace); !done || len(left) != 1 || !deletion.IsReleased(f.reread(before)) {
			t.Errorf("done is %t, and %v stay", done, left)
		}
	}
}

func TestTheNamespaceOfTheInstanceItselfIsReleased(t *testing.T) {
	f := newFixture(t, only(`
  - {id: space, conflictPolicy: Adopt, template: {apiVersion: v1, kind: Namespace, metadata: {name: "${schema.metadata.namespace}"}}}`), map[string]any{"value": "a"})
	f.write()
	f.beginDeletion()
	f.expectLeft("")
	space, err := f.client.CoreV1().Namespaces().Get(t.Context(), f.consumerNamespace, metav1.GetOptions{})
	f.succeeds(err)
	if space.DeletionTimestamp != nil || !deletion.IsReleased(space) {
		t.Errorf("got %+v", space.ObjectMeta)
	}
}
