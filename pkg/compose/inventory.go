package compose

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/rollout"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// inventory is what a call knows of the children: their rows, and the objects as they were read or written. It asks no plane, and only
// changes between parallel steps.
type inventory struct {
	scope *scope

	// rows are the inventory. When a child is known to be gone, its row loses the UID, so that another child of the same name can
	// be created.
	rows []v1alpha1.ComposedResource
	// stored is the inventory as the call found it.
	stored []v1alpha1.ComposedResource
	// counter is what children note when they are written. It is stored before that.
	counter int64
	// workloadChanged says that this call, or one that was interrupted, has changed a workload for a new revision.
	workloadChanged bool
	// unstored says that rows must be stored before the next children are written.
	unstored bool
	children map[v1alpha1.ObjectKey]*childState
	// readings are the children as the work has found them at its beginning.
	readings []reading
	// observed are the existing children. In a dry run, it also has the results of dry runs.
	observed engine.Observed
	// unsettled are the nodes with children that must still be written or have failed, and all nodes that depend on them. Their
	// dependents wait, since the next plan may change them.
	unsettled map[v1alpha1.NodeID]bool
}

// childState is what is known about one child.
type childState struct {
	// row is its index in the inventory; -1 if it isn't listed.
	row int
	// live is the object that was last read under the child's name; nil if there was none. In a dry run, observed has the dry run's
	// result instead.
	live *unstructured.Unstructured
	// foreign is the same as live if the object doesn't belong to the instance; otherwise nil.
	foreign *unstructured.Unstructured
	// settled is the hash of the desired object for which the child needs no further write or dry run.
	settled  string
	attempts int
	// created says that this call has created the child, or got no answer when it tried.
	created bool
	// replaces says that a dry run has found that the child would be deleted and created again.
	replaces bool
	// asked is the consent that the dry run of a nested instance has asked for; empty if its update deletes no data.
	asked string
	// repeats is that of the last attempt.
	repeats []managedfields.Repeat
	// growsTo is the size that a dry run has found the volume claims of a StatefulSet to get; usually empty.
	growsTo string
	// delay is why Apply does not create the child; nil if nothing delays that.
	delay *delay
	// err is why the child could not be read or written. skipped is why its dry run was skipped.
	err, skipped error
	// rejected is the hash of the produced object whose write has failed. The next answer may have a better one.
	rejected string
	// upToDate is the last comparison that has found nothing to write.
	upToDate comparedObjects
}

// refuse keeps a child from being written, whatever an API server has said of an earlier version.
func (s *childState) refuse(err error) { s.err, s.rejected = err, "" }

// comparedObjects are not changed in place: each plan, read and write makes new ones.
type comparedObjects struct{ desired, live *unstructured.Unstructured }

func (inv *inventory) setInventory(rows []v1alpha1.ComposedResource) {
	inv.rows, inv.unstored = rows, false
	for _, state := range inv.children {
		state.row = -1
	}
	for i := range rows {
		if rows[i].Name != "" {
			inv.child(rows[i].Key()).row = i
		}
	}
}

// child is the state of a child. It must not be called in parallel.
func (inv *inventory) child(key v1alpha1.ObjectKey) *childState {
	state := inv.children[key]
	if state == nil {
		state = &childState{row: -1}
		inv.children[key] = state
	}
	return state
}

// row is the child's row of the inventory; nil if it isn't listed. It may be called in parallel.
func (inv *inventory) row(key v1alpha1.ObjectKey) *v1alpha1.ComposedResource {
	if state := inv.children[key]; state != nil && state.row >= 0 {
		return &inv.rows[state.row]
	}
	return nil
}

// seen are the instance's children as they were last read or written.
func (inv *inventory) seen() map[v1alpha1.ObjectKey]*unstructured.Unstructured {
	seen := make(map[v1alpha1.ObjectKey]*unstructured.Unstructured, len(inv.children))
	for key, state := range inv.children {
		if state.live != nil && state.foreign == nil {
			seen[key] = state.live
		}
	}
	return seen
}

// forgetUID removes the UID from a child's row, so that another object can take its place.
func (inv *inventory) forgetUID(key v1alpha1.ObjectKey) {
	if row := inv.row(key); row != nil && row.UID != "" {
		row.UID, inv.unstored = "", true
	}
}

func (inv *inventory) attemptOf(node *engine.NodePlan, child engine.Child) attempt {
	a := attempt{node: node, child: child, foreign: inv.child(child.Key).foreign}
	if row := inv.row(child.Key); row != nil {
		a.row = *row
	}
	return a
}

// isBlocked says whether the node depends on an unsettled one.
func (inv *inventory) isBlocked(node *engine.NodePlan) bool {
	_, blocked := inv.unsettledDependency(node)
	return blocked
}

func (inv *inventory) unsettledDependency(node *engine.NodePlan) (v1alpha1.NodeID, bool) {
	for _, dependency := range node.DependsOn {
		if inv.unsettled[dependency] {
			return dependency, true
		}
	}
	return "", false
}

func (inv *inventory) hasNew(rows []v1alpha1.ComposedResource) bool {
	for i := range rows {
		if rows[i].Name != "" && inv.row(rows[i].Key()) == nil {
			return true
		}
	}
	return false
}

// isToBeWritten says whether the row describes the result of a dry run. The request may end before the child is written, and
// until then the stored instance must not count as ready.
func (inv *inventory) isToBeWritten(row v1alpha1.ComposedResource) bool {
	return inv.child(row.Key()).attempts > 0
}

// withoutDenied removes the names of new children that krop may not create from the inventory. A row with a name means that the
// child may exist. Then the deletion of the instance would wait for the claim.
func (inv *inventory) withoutDenied(rows []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	for i := range rows {
		if key := rows[i].Key(); inv.row(key) == nil && inv.scope.awaitsClaim(key.Target, inv.child(key).err) {
			rows[i].Namespace, rows[i].Name = "", ""
		}
	}
	return slices.CompactFunc(rows, func(a, b v1alpha1.ComposedResource) bool { return a.ID == b.ID && a.Name == "" && b.Name == "" })
}

// counterOfRevision is the counter for the next children. It grows once if they are written for another revision.
func (inv *inventory) counterOfRevision() int64 {
	if !inv.scope.movesRevision() || inv.counter != deletion.CounterOf(inv.scope.request.Instance) {
		return inv.counter
	}
	return inv.counter + 1
}

// previous is what the status says about the instance's move to its revision.
func (inv *inventory) previous() *v1alpha1.PreviousRevision {
	if inv.workloadChanged {
		return rollout.BeginStability(inv.scope.request.Previous)
	}
	return inv.scope.request.Previous
}
