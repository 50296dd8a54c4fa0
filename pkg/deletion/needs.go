package deletion

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// KeptNeeded is for a child that stays as long as the orphans with data that need it.
const KeptNeeded v1alpha1.Kept = "NeededByData"

var secrets = schema.GroupResource{Resource: "secrets"}

// MayBeNeeded says whether data can need objects of a resource.
func MayBeNeeded(resource schema.GroupResource) bool { return resource == secrets }

// MayNeed says whether objects of a resource can be the data that needs others.
func MayNeed(resource schema.GroupResource) bool {
	return !MayBeNeeded(resource) && !fate.IsContainer(resource)
}

// Needs knows which children share the fate of data that is kept: the generated and copied Secrets that it reads on its own plane.
// It goes by resources, so each child of one resource needs all children of the other. With the zero value, nothing is needed.
type Needs struct{ program *engine.Program }

// NeedsOf reads the needs from a revision. Children may be of others.
func NeedsOf(program *engine.Program) Needs { return Needs{program} }

// Readers returns those of some rows whose data needs a child.
func (n Needs) Readers(child v1alpha1.ComposedResource, rows []v1alpha1.ComposedResource) (readers []v1alpha1.ComposedResource) {
	if !n.Follows(child) {
		return nil
	}
	for _, row := range rows {
		if isDataBeside(row, child) && n.reads(row, child, rows) {
			readers = append(readers, row)
		}
	}
	return readers
}

// MayRead is Readers for one child that no inventory lists. If the revision has lost its resource, nothing says what it reads.
func (n Needs) MayRead(data, child v1alpha1.ComposedResource) bool {
	if !n.Follows(child) || !isDataBeside(data, child) {
		return false
	}
	return n.nodeOf(data) == nil || n.reads(data, child, nil)
}

// SurelyReads is MayRead where the revision has both resources.
func (n Needs) SurelyReads(data, child v1alpha1.ComposedResource) bool {
	return n.nodeOf(data) != nil && n.nodeOf(child) != nil && n.MayRead(data, child)
}

// AnyMayRead says whether one of some objects may be data that needs a child. Only their keys are known.
func (n Needs) AnyMayRead(objects []v1alpha1.ObjectKey, child v1alpha1.ComposedResource) bool {
	return n.Follows(child) && slices.ContainsFunc(n.RowsFor(objects...), func(data v1alpha1.ComposedResource) bool { return n.MayRead(data, child) })
}

// RowsFor has a row for each resource with data of which one of some objects may be a child.
func (n Needs) RowsFor(objects ...v1alpha1.ObjectKey) (rows []v1alpha1.ComposedResource) {
	if n.program == nil {
		return nil
	}
	for i := range n.program.Nodes {
		node := &n.program.Nodes[i]
		at := slices.IndexFunc(objects, func(key v1alpha1.ObjectKey) bool {
			return key.Target == node.Target && key.GroupResource == node.GVR.GroupResource()
		})
		if at >= 0 && engine.HoldsData(node) {
			rows = append(rows, v1alpha1.ComposedResource{
				ID: string(node.ID), Target: node.Target, APIVersion: node.GVR.GroupVersion().String(), Resource: node.GVR.Resource, Name: objects[at].Name,
			})
		}
	}
	return rows
}

// Follows says whether a child is a generated or copied Secret that no policy of the author's keeps. Delete is the default, and a
// revision is the same with and without it. A Secret whose resource the revision has lost may be generated or copied.
func (n Needs) Follows(child v1alpha1.ComposedResource) bool {
	if n.program == nil || child.Name == "" || !MayBeNeeded(child.Key().GroupResource) {
		return false
	}
	node := n.nodeOf(child)
	if node == nil {
		return !child.DeletionPolicy.Keeps()
	}
	isCopy := slices.ContainsFunc(node.DependsOn, func(id v1alpha1.NodeID) bool { return n.secretNode(id) != nil })
	isGeneratedOrCopy := len(node.Generated) > 0 || isCopy
	return isGeneratedOrCopy && !node.DeletionPolicy.Keeps()
}

// PolicyBeside is the policy of a child whose data is released with a policy. A copy has its source, so nobody has to confirm that the
// next instance may write it.
func (n Needs) PolicyBeside(child v1alpha1.ComposedResource, ofData v1alpha1.DeletionPolicy) v1alpha1.DeletionPolicy {
	node := n.nodeOf(child)
	if node != nil && len(node.Generated) > 0 {
		return ofData
	}
	return v1alpha1.DeletionOrphan
}

// NoteReleases tells children that leaving data which needs them is released, since that will have no row any more. Such a child only
// gets a policy when it leaves too: until then, krop has to be able to replace it.
func (n Needs) NoteReleases(inventory, leaving []v1alpha1.ComposedResource) {
	for i := range inventory {
		child, policy := &inventory[i], v1alpha1.DeletionOrphan
		if !n.Follows(*child) {
			continue
		}
		for _, data := range n.Readers(*child, leaving) {
			if data.DeletionPolicy.Keeps() {
				fate.NoteRelease(child)
			}
			if data.DeletionPolicy == v1alpha1.DeletionRetain {
				policy = n.PolicyBeside(*child, data.DeletionPolicy)
			}
		}
		isChild := func(row v1alpha1.ComposedResource) bool { return row.Key() == child.Key() }
		if child.HoldsReleased && slices.ContainsFunc(leaving, isChild) {
			fate.Release(child, policy)
			fate.KeepAround(inventory, child.Key())
		}
	}
}

// IsReadByReleased says whether data that needs a child was released, or has a policy that will release it.
func (n Needs) IsReadByReleased(child v1alpha1.ComposedResource, inventory []v1alpha1.ComposedResource) bool {
	if child.HoldsReleased {
		return n.Follows(child)
	}
	return slices.ContainsFunc(n.Readers(child, inventory), func(data v1alpha1.ComposedResource) bool { return data.DeletionPolicy.Keeps() })
}

func isDataBeside(row, child v1alpha1.ComposedResource) bool {
	isData := row.Name != "" && row.HoldsData != v1alpha1.DataNone
	return isData && row.Target == child.Target && MayNeed(row.Key().GroupResource)
}

// reads asks the revision, or else the rows: the first one of a resource has its dependencies.
func (n Needs) reads(data, child v1alpha1.ComposedResource, rows []v1alpha1.ComposedResource) bool {
	if node := n.nodeOf(data); node != nil {
		// Data that has left was last written by an earlier revision, which may have had the child.
		mayBeOfEarlier := n.nodeOf(child) == nil && fate.IsLeaving(data)
		return mayBeOfEarlier || n.leadsTo(node.DependsOn, child)
	}
	var ids []v1alpha1.NodeID
	for _, row := range rows {
		if row.ID != data.ID {
			continue
		}
		for _, read := range row.DependsOn {
			id, _, _ := strings.Cut(read, ".")
			ids = append(ids, v1alpha1.NodeID(id))
		}
	}
	return n.leadsTo(ids, child)
}

// leadsTo says whether the child is of one of these resources, or of one from which their Secrets on its plane are made.
func (n Needs) leadsTo(ids []v1alpha1.NodeID, child v1alpha1.ComposedResource) bool {
	wanted, seen := n.program.CurrentID(v1alpha1.NodeID(child.ID)), sets.New[v1alpha1.NodeID]()
	for open := slices.Clone(ids); len(open) > 0; open = open[1:] {
		id := n.program.CurrentID(open[0])
		if id == wanted {
			return true
		}
		node := n.secretNode(id)
		if node != nil && node.Target == child.Target && !seen.Has(id) {
			seen.Insert(id)
			open = append(open, node.DependsOn...)
		}
	}
	return false
}

func (n Needs) nodeOf(row v1alpha1.ComposedResource) *engine.Node {
	return n.program.NodeOf(row.ID, row.Key().GroupResource)
}

// secretNode is nil unless the resource writes or reads Secrets.
func (n Needs) secretNode(id v1alpha1.NodeID) *engine.Node {
	for i := range n.program.Nodes {
		if node := &n.program.Nodes[i]; node.ID == id && node.GVR.GroupResource() == secrets {
			return node
		}
	}
	return nil
}
