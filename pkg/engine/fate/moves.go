package fate

import (
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Moving is a child on the host that its instance leaves.
type Moving struct {
	Row v1alpha1.ComposedResource
	// Live is nil if that host can't be read.
	Live *unstructured.Unstructured
	// Managed says that it stands for an external object. A second one would make another external object, or share the first.
	Managed bool
	// MayKeepValues says that it is a Secret in which a function may keep a random value.
	MayKeepValues bool
}

func (m Moving) child() Child { return Listed(m.Row, nil, m.Live) }

// HoldsData says whether something is lost if the child is only created again on the new host.
func (m Moving) HoldsData() bool {
	return m.child().Class().Mark != v1alpha1.DataNone || m.Row.State == v1alpha1.StateOrphaned || m.Managed || m.MayKeepValues
}

// LeftBehind is the inventory of the old host, in which all that has to stay there holds data.
func LeftBehind(children []Moving) []v1alpha1.ComposedResource {
	rows := make([]v1alpha1.ComposedResource, len(children))
	for i, child := range children {
		rows[i] = child.Row
	}
	hasManaged := slices.ContainsFunc(children, func(child Moving) bool { return child.Managed })
	stays := make([]bool, len(children))
	var keep func(int)
	keep = func(i int) {
		stays[i], rows[i].HoldsData = true, v1alpha1.DataHeld
		for j := range rows { // it would be deleted with its owners
			if !stays[j] && children[i].isOwnedBy(rows[j]) {
				keep(j)
			}
		}
	}
	for i, child := range children {
		isMarked := child.Live != nil && Marked(child.Live).Mark != v1alpha1.DataNone
		// The deletion of a provider's configuration would wait for the managed resources that stay.
		isInUse := hasManaged && knownkinds.IsNeededByManaged(child.child().Kind)
		if child.HoldsData() || child.Row.HoldsReleased || isMarked || isInUse {
			keep(i)
		}
	}
	return rows
}

func (m Moving) isOwnedBy(row v1alpha1.ComposedResource) bool {
	return m.Live != nil && slices.ContainsFunc(m.Live.GetOwnerReferences(), func(owner metav1.OwnerReference) bool { return owner.UID == row.UID })
}

// IfMoved is the class of a child that a move has left on the old host. LeftBehind has decided that it stays.
func (c Class) IfMoved() Class {
	c.Mark = v1alpha1.DataHeld
	return c
}
