package compose

import (
	"encoding/json"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// reading is a child as it was read.
type reading struct {
	key    v1alpha1.ObjectKey
	gvr    schema.GroupVersionResource
	object *unstructured.Unstructured
	err    error
	// row and isCached are only set by observe.
	row      v1alpha1.ComposedResource
	isCached bool
	// writer is the other instance whose data a search has found.
	writer types.UID
}

// isUnlisted says whether a search has made the reading.
func (r reading) isUnlisted() bool { return r.row.Name == "" }

func (r reading) isLost() bool { return plane.IsGone(r.err) && r.row.UID != "" }

func workloadsIn(readings []reading) engine.Observed {
	found := engine.Observed{}
	for _, r := range readings {
		if r.object != nil && workloads.Is(r.row.GroupKind()) {
			found[r.key] = r.object
		}
	}
	return found
}

func (inv *inventory) recordReads(readings []reading) {
	inv.readings = readings
	for _, r := range readings {
		inv.recordRead(r)
	}
}

func (inv *inventory) recordRead(r reading) {
	state, row := inv.child(r.key), inv.row(r.key)
	delete(inv.observed, r.key)
	state.live, state.foreign = r.object, nil
	switch {
	case r.err == nil && row != nil && inv.scope.request.owns(*row, r.object):
		inv.observed[r.key] = r.object
		noteLostKeys(row, inv.scope.request.Program, r.object)
	case r.err == nil:
		state.foreign = r.object
	case plane.IsGone(r.err):
		noteLoss(row)
		inv.forgetUID(r.key)
	default:
		state.err = r.err
	}
}

// noteLoss is called when a child is found gone. A request, a plan or the end of a run may explain that. row may be nil.
func noteLoss(row *v1alpha1.ComposedResource) {
	if isNeededData(row) {
		row.LostUID = row.UID
	}
}

// noteLostKeys treats a Secret that lacks a value which krop has generated like one that was deleted: the next write draws another.
func noteLostKeys(row *v1alpha1.ComposedResource, program *engine.Program, live *unstructured.Unstructured) {
	node := program.NodeOf(row.ID, row.Key().GroupResource)
	if node == nil || len(node.Generated) == 0 || !isNeededData(row) {
		return
	}
	var recorded map[string]string
	_ = json.Unmarshal([]byte(live.GetAnnotations()[v1alpha1.AnnotationRenewOn]), &recorded) // without a record, nothing was generated
	for _, key := range node.Generated {
		_, wasGenerated := recorded[key.Name]
		if value, _, _ := unstructured.NestedString(live.Object, "data", key.Name); wasGenerated && value == "" {
			notePartialLoss(row, live.GetResourceVersion())
		}
	}
}

// notePartialLoss is for a child that stays. Each such loss needs its own acknowledgement, so which must tell them apart.
func notePartialLoss(row *v1alpha1.ComposedResource, which string) {
	row.LostUID = row.UID + types.UID(engine.PartialLoss+which)
}

func isNeededData(row *v1alpha1.ComposedResource) bool {
	return row != nil && row.UID != "" && row.HoldsData != v1alpha1.DataNone && !fate.IsLeaving(*row) && row.RequestedHash == "" && row.RunHash == ""
}

// cached are the children that the work only knows from the cache.
func (inv *inventory) cached() sets.Set[v1alpha1.ObjectKey] {
	keys := sets.New[v1alpha1.ObjectKey]()
	for _, r := range inv.readings {
		if r.isCached && inv.child(r.key).live == r.object {
			keys.Insert(r.key)
		}
	}
	return keys
}

// objectsBehind adds to the nodes all that they depend on, and returns their children and referenced objects.
func (inv *inventory) objectsBehind(plan *engine.Plan, nodes sets.Set[v1alpha1.NodeID]) sets.Set[v1alpha1.ObjectKey] {
	keys := sets.New[v1alpha1.ObjectKey]()
	for _, node := range slices.Backward(plan.Nodes) { // dependents come first
		if !nodes.Has(node.ID) {
			continue
		}
		nodes.Insert(node.DependsOn...)
		if node.Reference != nil {
			keys.Insert(node.Reference.Object())
		}
	}
	for _, row := range inv.rows {
		if nodes.Has(v1alpha1.NodeID(row.ID)) {
			keys.Insert(row.Key())
		}
	}
	return keys
}

// repeatsWrite says whether a child is tried again, as after a conflict. Then the write may change other fields than at first.
func (inv *inventory) repeatsWrite() bool {
	for _, state := range inv.children {
		if state.attempts > 0 && state.settled == "" {
			return true
		}
	}
	return false
}

// inTheirPlaces are the objects that have the names of children, and are none yet.
func (inv *inventory) inTheirPlaces() (found map[string]engine.Adoption) {
	for key, state := range inv.children {
		if state.foreign == nil {
			continue
		}
		if found == nil {
			found = map[string]engine.Adoption{}
		}
		found[string(state.foreign.GetUID())] = engine.Adoption{Child: key, Object: state.foreign}
	}
	return found
}
