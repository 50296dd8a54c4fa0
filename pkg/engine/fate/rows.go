package fate

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// InRow is the class that a row has stored.
func InRow(row v1alpha1.ComposedResource) Class {
	return Class{Data: Data{row.HoldsData, row.DataBasis}, Policy: row.DeletionPolicy, Borrowed: row.Borrowed}
}

// PutInto stores a class in a row. A row without a child only shows the policy.
func (c Class) PutInto(row *v1alpha1.ComposedResource) {
	row.DeletionPolicy = c.Policy
	if row.Name != "" {
		row.HoldsData, row.DataBasis, row.Borrowed = c.Mark, c.Basis, c.Borrowed
	}
}

// Listed is the child of a row. resource and live may be nil.
func Listed(row v1alpha1.ComposedResource, resource *Resource, live *unstructured.Unstructured) Child {
	return Child{
		Key: row.Key(), Kind: schema.FromAPIVersionAndKind(row.APIVersion, row.Kind), ID: row.ID, Resource: resource,
		Recorded: InRow(row), Leaving: IsLeaving(row), HoldsReleased: row.HoldsReleased, Live: live,
	}
}

// IsLeaving says whether a plan has dropped the row's child.
func IsLeaving(row v1alpha1.ComposedResource) bool {
	return row.State == v1alpha1.StateDeleting || row.State == v1alpha1.StateOrphaned
}

// Carry gives the new row of a planned child what its previous row has to remember. The cause ends, since the child is wanted.
func Carry(row *v1alpha1.ComposedResource, previous v1alpha1.ComposedResource) {
	row.HoldsReleased, row.RequestedHash, row.RequestedNames = previous.HoldsReleased, previous.RequestedHash, previous.RequestedNames
}

// AddData gives a row the data that another revision finds in it, if that is more. Its policy stays.
func AddData(row *v1alpha1.ComposedResource, reviewed v1alpha1.ComposedResource) {
	class := InRow(*row)
	class.Data = class.atLeast(InRow(reviewed).Data)
	class.PutInto(row)
}

// Complete fills in a row from the releases that stored no mark. The resource must be of the instance's own revision.
func Complete(row *v1alpha1.ComposedResource, resource Resource) {
	if row.HoldsData == "" {
		row.HoldsData = resource.mark()
	}
}

// WithdrawDataPolicy takes an earlier choice of the user off a row.
func WithdrawDataPolicy(row *v1alpha1.ComposedResource, resource Resource) {
	row.DeletionPolicy = resource.Policy
}

// NoteReleases tells the containers in an inventory of those leaving children that a policy keeps. These will have no row any more.
func NoteReleases(inventory, leaving []v1alpha1.ComposedResource) {
	for i := range inventory {
		container := inventory[i].Key()
		isReleasedInside := func(row v1alpha1.ComposedResource) bool {
			return row.DeletionPolicy.Keeps() && Contains(container, row.Key())
		}
		if container.Name != "" && IsContainer(container.GroupResource) && slices.ContainsFunc(leaving, isReleasedInside) {
			NoteRelease(&inventory[i])
		}
	}
}

// NoteRelease makes a container remember that a child in it was released, or a Secret that data which needs it was.
func NoteRelease(container *v1alpha1.ComposedResource) { container.HoldsReleased = true }

// Release gives a leaving child a policy that keeps it, unless it has one.
func Release(row *v1alpha1.ComposedResource, policy v1alpha1.DeletionPolicy) {
	row.DeletionPolicy = firstKeeping(row.DeletionPolicy, policy)
}

// ReleaseData is Release for all children with data.
func ReleaseData(rows []v1alpha1.ComposedResource) {
	for i := range rows {
		if rows[i].HoldsData != v1alpha1.DataNone {
			Release(&rows[i], v1alpha1.DeletionOrphan)
		}
	}
}

// KeepAround keeps the containers of a child that leaves the inventory, and has to stay.
func KeepAround(inventory []v1alpha1.ComposedResource, child v1alpha1.ObjectKey) {
	for i := range inventory {
		if row := &inventory[i]; row.Name != "" && IsContainer(row.Key().GroupResource) && Contains(row.Key(), child) {
			KeepContainer(row)
		}
	}
}

// KeepContainer has a container released instead of deleted, since something in it stays.
func KeepContainer(container *v1alpha1.ComposedResource) {
	NoteRelease(container)
	Release(container, v1alpha1.DeletionOrphan)
}
