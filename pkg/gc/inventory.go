package gc

import (
	"hash/maphash"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// parentUIDs returns the UIDs of the instances that may be a child's parent: first the one in its label, then those in its field
// managers. Somebody may have removed or changed the label, which krop has to revert like any other change.
func parentUIDs(child metav1.Object) []types.UID {
	labelled := types.UID(child.GetLabels()[v1alpha1.LabelInstanceUID])
	if labelled == "" {
		return writersOf(child)
	}
	others := slices.DeleteFunc(writersOf(child), func(uid types.UID) bool { return uid == labelled })
	return slices.Insert(others, 0, labelled)
}

// writersOf are the instances that wrote the object, by the field managers that it records.
func writersOf(object metav1.Object) []types.UID {
	var uids []types.UID
	for _, managed := range object.GetManagedFields() {
		if uid := v1alpha1.InstanceOfManager(managed.Manager); uid != "" && !slices.Contains(uids, uid) {
			uids = append(uids, uid)
		}
	}
	return uids
}

// composition is what an instance's status says it is made of; empty if it can't be read.
func composition(instance *unstructured.Unstructured) v1alpha1.Composition {
	read, _ := engine.CompositionOf(instance)
	return read
}

// inventory is the rows of an instance.
func inventory(instance *unstructured.Unstructured) []v1alpha1.ComposedResource {
	return composition(instance).Resources
}

// hasDeleting says whether a child is on its way out.
func hasDeleting(c v1alpha1.Composition) bool {
	return slices.ContainsFunc(c.Resources, func(row v1alpha1.ComposedResource) bool {
		return row.State == v1alpha1.StateDeleting
	})
}

var childSeed = maphash.MakeSeed()

// resourceBits are those of a childHash that all children of a resource have in common.
const resourceBits = 1<<24 - 1

// childHash stands for a child in the index, which has eight bytes for each.
func childHash(key v1alpha1.ObjectKey) uint64 {
	resource := v1alpha1.ObjectKey{Target: key.Target, GroupResource: key.GroupResource}
	return maphash.Comparable(childSeed, key)&^resourceBits | maphash.Comparable(childSeed, resource)&resourceBits
}

func childHashes(rows []v1alpha1.ComposedResource) []uint64 {
	hashes := make([]uint64, 0, len(rows))
	for _, row := range rows {
		if row.Name != "" {
			hashes = append(hashes, childHash(row.Key()))
		}
	}
	slices.Sort(hashes)
	return hashes
}
