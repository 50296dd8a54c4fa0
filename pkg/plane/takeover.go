package plane

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/structured-merge-diff/v6/fieldpath"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// placeholder is the manager of an instance that never existed. It is not stored.
const placeholder = v1alpha1.FieldManagerPrefix + "00000000-0000-0000-0000-000000000000"

// takenOver returns a copy of live in which others no longer own the fields that desired has. These belong to the placeholder
// instead, from which Apply inherits them as from any predecessor. A forced apply alone would take only the fields whose values it changes.
func takenOver(live, desired *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	isOfOthers := func(entry metav1.ManagedFieldsEntry) bool {
		return entry.Subresource != "status" && v1alpha1.InstanceOfManager(entry.Manager) == ""
	}
	return managedfields.Transfer{From: isOfOthers, To: placeholder, Takes: func(path fieldpath.Path) bool { return managedfields.IsSetIn(desired, path) }}.In(live, desired)
}

// takenFromKubectl is takenOver for what people have written by hand, and for the fields that the manager owns as well. If kubectl
// remained an owner, a field would stay when the template drops it.
func takenFromKubectl(live, desired *unstructured.Unstructured, options WriteOptions) (*unstructured.Unstructured, error) {
	if !slices.ContainsFunc(live.GetManagedFields(), managedfields.IsOfKubectl) {
		return live, nil
	}
	own, _, err := managedfields.Split(live.GetManagedFields(), options.FieldManager)
	if err != nil {
		return nil, err
	}
	takes := func(path fieldpath.Path) bool {
		isSpared := options.Spared != nil && options.Spared.Has(path)
		isOfTemplate := own.Has(path) || managedfields.IsSetIn(desired, path)
		return isOfTemplate && !isSpared
	}
	from := managedfields.InVersionOf(desired, managedfields.IsOfKubectl)
	if options.DryRun { // it inherits nothing
		return managedfields.Transfer{From: from, To: options.FieldManager, Takes: takes}.In(live, desired)
	}
	return managedfields.Transfer{From: from, To: placeholder, Takes: takes}.In(live, desired)
}
