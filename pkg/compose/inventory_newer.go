package compose

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
)

// After a restore, an instance may find data that was written for another UID of its name. No counter says which of the two is newer, and
// hashes cover the UID. So a dry run has to show exactly what taking the data back would change.

// suspectsRestore says whether Apply has to decide about a hold before it goes on.
func (inv *inventory) suspectsRestore(stored *unstructured.Unstructured) bool {
	return deletion.IsHeld(stored) || inv.newestCounter() > inv.counter || inv.otherWriter() != ""
}

// newestCounter is the highest one on the children that were read.
func (inv *inventory) newestCounter() (newest int64) {
	for _, state := range inv.children {
		if state.live != nil {
			newest = max(newest, deletion.CounterOn(state.live, inv.scope.request.Instance.GetUID()))
		}
	}
	return newest
}

// otherWriterOf is deletion.OtherWriterOfData for a child as it was read.
func (inv *inventory) otherWriterOf(state *childState) types.UID {
	var row v1alpha1.ComposedResource
	if state.row >= 0 {
		row = inv.rows[state.row]
	}
	return inv.scope.request.otherWriterOf(state.live, row)
}

// otherWriter is one of these for all children, and the same one in each pass.
func (inv *inventory) otherWriter() (uid types.UID) {
	for _, state := range inv.children {
		uid = max(uid, inv.otherWriterOf(state))
	}
	for i := range inv.readings {
		uid = max(uid, inv.readings[i].writer)
	}
	return uid
}

// namesake is another instance of this name that has left a child, with or without data; empty if there is none.
func (inv *inventory) namesake() (uid types.UID) {
	for _, state := range inv.children {
		if state.live != nil {
			uid = max(uid, deletion.OtherWriterOf(state.live, inv.scope.request.Instance, inv.scope.request.instanceKey(), v1alpha1.ComposedResource{}))
		}
	}
	return uid
}

func (inv *inventory) isMissingData(row v1alpha1.ComposedResource) bool {
	return mayHoldData(row) && inv.child(row.Key()).live == nil
}
