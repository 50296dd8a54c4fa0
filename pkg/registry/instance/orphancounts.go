package instance

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// countOrphans counts a consumer's children that no inventory lists, and their instances that are not stored. Those of the instance
// that is written are left out. If it takes them back, all are: otherwise orphans beyond a limit would lock each other out.
func countOrphans(orphans []v1alpha1.OrphanSpec, stored []unstructured.Unstructured, written *unstructured.Unstructured) registry.Counts {
	counts := registry.Counts{Children: map[v1alpha1.Target]int{}}
	if len(orphans) == 0 {
		return counts
	}
	names, uids := sets.New[types.NamespacedName](), sets.New[types.UID]()
	for i := range stored {
		names.Insert(types.NamespacedName{Namespace: stored[i].GetNamespace(), Name: stored[i].GetName()})
		uids.Insert(stored[i].GetUID())
	}
	own := types.NamespacedName{Namespace: written.GetNamespace(), Name: written.GetName()}
	isNew, wanted := !names.Has(own), sets.New(slices.Collect(engine.WantedChildren(written))...)
	for _, orphan := range orphans {
		if orphan.Child == nil || orphan.Instance == nil {
			continue
		}
		of := types.NamespacedName{Namespace: orphan.Instance.Namespace, Name: orphan.Instance.Name}
		switch {
		case of == own && isNew, wanted.Has(keyOfOrphan(orphan.Child)):
			return registry.Counts{}
		case of == own:
			continue
		case !uids.Has(orphan.Instance.UID) && (of.Name == "" || !names.Has(of)): // a child of an earlier release only has the UID
			counts.Instances++
		}
		names.Insert(of)
		uids.Insert(orphan.Instance.UID)
		counts.Children[orphan.Child.Target]++
	}
	return counts
}

func keyOfOrphan(child *v1alpha1.OrphanChild) v1alpha1.ObjectKey {
	return v1alpha1.ComposedResource{Target: child.Target, APIVersion: child.APIVersion, Resource: child.Resource, Namespace: child.Namespace, Name: child.Name}.Key()
}
