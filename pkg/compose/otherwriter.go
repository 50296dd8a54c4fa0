package compose

import (
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// After a restore, an instance may find data that was written for another UID of its name. No counter says which of the two is newer, and
// hashes cover the UID. So a dry run has to show exactly what taking the data back would change.

// otherWriterOf is deletion.OtherWriterOfData for a child as it was read.
func (inv *inventory) otherWriterOf(state *childState) types.UID {
	var row v1alpha1.ComposedResource
	if state.row >= 0 {
		row = inv.rows[state.row]
	}
	return inv.scope.request.otherWriterOf(state.live, row)
}

func (r Request) otherWriterOf(live *unstructured.Unstructured, row v1alpha1.ComposedResource) types.UID {
	if live == nil {
		return ""
	}
	return deletion.OtherWriterOfData(live, r.Instance, r.instanceKey(), row)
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

// withOtherWritersFields gives the instance the fields of its namesakes, as the real apply does. Otherwise a dry run would keep those
// that the plan no longer has.
func (r Request) withOtherWritersFields(live *unstructured.Unstructured, row v1alpha1.ComposedResource) *unstructured.Unstructured {
	if r.otherWriterOf(live, row) == "" {
		return live
	}
	entries := live.GetManagedFields()
	for i := range entries {
		if v1alpha1.InstanceOfManager(entries[i].Manager) != "" {
			entries[i].Manager = engine.FieldManager(r.Instance.GetUID())
			entries[i].Operation = metav1.ManagedFieldsOperationUpdate
		}
	}
	inherited := live.DeepCopy()
	inherited.SetManagedFields(entries)
	return inherited
}

// withFormerStatus gives the result of a dry run the status of the child that is taken back. Without it, the children that read this one
// would not be compared, or would seem to lose values.
func (a attempt) withFormerStatus(tried *unstructured.Unstructured) *unstructured.Unstructured {
	if a.foreign == nil || !engine.Marked(a.foreign) {
		return tried
	}
	if status, has := a.foreign.DeepCopy().Object["status"]; has {
		tried.Object["status"] = status
	}
	return tried
}

// recoversStatus says whether functions have to see the status that they derive from another writer's children. They pass values from
// child to child through it, and a new instance has none.
func (p *planner) recoversStatus(plan *engine.Plan) bool {
	if p.calls.statusRetries >= maxChanges-1 || p.inventory.otherWriter() == "" || !p.showStatus(plan) {
		return false
	}
	p.calls.statusRetries++
	return true
}

// changesContent says whether a dry run changes more than krop's marks, the owners, and labels that follow the instance's UID. A UID in
// any other field counts: it may be the name of a bucket.
func (r Request) changesContent(live, tried *unstructured.Unstructured, writer types.UID) bool {
	uid := r.Instance.GetUID()
	for _, change := range engine.Diff(engine.Unmarked(live, writer), engine.Unmarked(tried, uid)) {
		followsUID := strings.ReplaceAll(string(change.Old), string(writer), string(uid)) == string(change.New)
		switch {
		case strings.HasPrefix(change.Path, "metadata.ownerReferences"):
		case strings.HasPrefix(change.Path, `metadata.labels["`+v1alpha1.LabelPrefixClaims): // kcp sets them
		case followsUID && strings.Contains(change.Path, "metadata.labels"):
		default:
			return true
		}
	}
	return false
}
