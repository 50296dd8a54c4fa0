package migrate

import (
	"context"
	"maps"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/kind"
)

// creatable is what users have written of a blueprint or an instance.
func creatable(old *unstructured.Unstructured) *unstructured.Unstructured {
	object := old.DeepCopy()
	delete(object.Object, "status")
	delete(object.Object, "metadata")
	object.SetName(old.GetName())
	object.SetNamespace(old.GetNamespace())
	object.SetLabels(unreserved(old.GetLabels()))
	object.SetAnnotations(unreserved(old.GetAnnotations()))
	object.SetOwnerReferences(old.GetOwnerReferences())
	object.SetFinalizers(slices.DeleteFunc(old.GetFinalizers(), kind.Reserved))
	return object
}

func unreserved(values map[string]string) map[string]string {
	maps.DeleteFunc(values, func(key, _ string) bool {
		return key == v1alpha1.AnnotationCluster || kind.Reserved(key) && !v1alpha1.IsOwnAnnotation(key)
	})
	return values
}

// successor is the instance as it is created in krop.
func (i *instance) successor() *unstructured.Unstructured {
	object, hashes := creatable(i.Object), sets.New[string]()
	for _, c := range i.Children {
		if c.Target != v1alpha1.TargetConsumer {
			hashes.Insert(c.Name[strings.LastIndex(c.Name, "-")+1:])
		}
	}
	if len(hashes) > 0 {
		v1alpha1.Annotate(object, v1alpha1.AnnotationKeptNames, strings.Join(sets.List(hashes), ","))
	}
	return object
}

func (c child) instanceUID() types.UID {
	return types.UID(c.Metadata.Labels[v1alpha1.LabelInstanceUID])
}

// handedOver is a child as if krop had written and orphaned it. The next instance of the key takes it and inherits its fields, so
// that it can also remove them.
func handedOver(live *unstructured.Unstructured, key v1alpha1.InstanceKey, old types.UID) *unstructured.Unstructured {
	object := engine.Released(live, key, old, v1alpha1.DeletionOrphan)
	entries := object.GetManagedFields()
	for i := range entries {
		if entries[i].Manager == oldManager {
			entries[i].Manager = engine.FieldManager(old)
		}
	}
	object.SetManagedFields(entries)
	return object
}

// restoreManagers gives the fields of a created object back to those who managed them. Otherwise their next server-side apply would
// conflict with the migration.
func restoreManagers(ctx context.Context, objects dynamic.ResourceInterface, old *unstructured.Unstructured) error {
	isOwn := func(entry metav1.ManagedFieldsEntry) bool { return entry.Manager == fieldManager }
	live, err := objects.Get(ctx, old.GetName(), metav1.GetOptions{})
	if err != nil || !slices.ContainsFunc(live.GetManagedFields(), isOwn) {
		return err
	}
	earlier := slices.DeleteFunc(old.GetManagedFields(), func(entry metav1.ManagedFieldsEntry) bool { return entry.Subresource != "" })
	live.SetManagedFields(slices.DeleteFunc(append(earlier, live.GetManagedFields()...), isOwn))
	_, err = objects.Update(ctx, live, metav1.UpdateOptions{FieldManager: fieldManager})
	return err
}
