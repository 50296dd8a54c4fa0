package deletion

import (
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine/fate"
)

// Member is one child of an instance, with the facts that are about it alone.
type Member struct {
	Row v1alpha1.ComposedResource
	// Facts have no cause if the child is wanted.
	Facts Facts
	// Parts are the children of a nested instance. They stay if it does.
	Parts []v1alpha1.ObjectKey
	// Unlisted says that the row is made from the object's marks, and so lacks its dependencies.
	Unlisted bool
	// Gone says that the child is known not to exist.
	Gone bool
}

// Staying is a member that is known to stay as an orphan.
func Staying(row v1alpha1.ComposedResource) Member {
	return Member{Row: row, Facts: Facts{Cause: v1alpha1.CauseNotInInventory}}
}

// Family is the children of one instance. Whatever stays keeps the containers that it is in, and data that stays as an orphan keeps the
// Secrets that it reads. Prune, teardown and sweep all ask a Family, and only differ in how they find its members.
type Family struct {
	// Needs may be zero. Then no Secret is kept, as for a child that is replaced.
	Needs   Needs
	Members []Member
	// Others are objects of the instance that stay as orphans, and of which only the keys are known.
	Others []v1alpha1.ObjectKey
}

// Complete adds to the facts about a child whether it stays because something else does. It takes no such fact away.
func (f Family) Complete(child v1alpha1.ComposedResource, facts Facts) Facts {
	if f.isNeeded(child) {
		facts.Needed = true
	}
	if f.hasContents(child.Key()) {
		facts.NotEmpty = true
	}
	return facts
}

func (f Family) isNeeded(child v1alpha1.ComposedResource) bool {
	if !f.Needs.Follows(child) {
		return false
	}
	rows := f.rows()
	return f.Needs.AnyMayRead(f.Others, child) || slices.ContainsFunc(f.Members, func(data Member) bool {
		return data.isOrphan() && f.reads(data, child, rows)
	})
}

func (f Family) reads(data Member, child v1alpha1.ComposedResource, rows []v1alpha1.ComposedResource) bool {
	if data.Unlisted {
		return f.Needs.MayRead(data.Row, child)
	}
	return isDataBeside(data.Row, child) && f.Needs.reads(data.Row, child, rows)
}

func (f Family) hasContents(container v1alpha1.ObjectKey) bool {
	if !fate.IsContainer(container.GroupResource) {
		return false
	}
	isInside := func(key v1alpha1.ObjectKey) bool { return fate.Contains(container, key) }
	return slices.ContainsFunc(f.Others, isInside) || slices.ContainsFunc(f.Members, func(inner Member) bool {
		if inner.Gone || !slices.ContainsFunc(inner.keys(), isInside) {
			return false
		}
		inner.Facts.Needed = inner.Facts.Needed || f.isNeeded(inner.Row)
		return Decide(inner.Facts).Verdict != Delete
	})
}

// Keeps says whether a member is an orphan for which one of some children may have to stay. It matters only then whether it is gone.
func (f Family) Keeps(member Member, children []v1alpha1.ComposedResource) bool {
	if !member.isOrphan() {
		return false
	}
	rows := f.rows()
	return slices.ContainsFunc(children, func(child v1alpha1.ComposedResource) bool {
		isRead := f.Needs.Follows(child) && f.reads(member, child, rows)
		return isRead || fate.Contains(child.Key(), member.Row.Key())
	})
}

func (f Family) rows() []v1alpha1.ComposedResource {
	rows := make([]v1alpha1.ComposedResource, len(f.Members))
	for i, member := range f.Members {
		rows[i] = member.Row
	}
	return rows
}

func (m Member) isOrphan() bool { return !m.Gone && Decide(m.Facts).Verdict == Orphan }

func (m Member) keys() []v1alpha1.ObjectKey {
	return append([]v1alpha1.ObjectKey{m.Row.Key()}, m.Parts...)
}

// ContentsFirst takes the containers out of a wave while it has a nested instance, which may yet keep a child in them. The children in
// a Workspace are in another logical cluster.
func ContentsFirst(wave []v1alpha1.ComposedResource) []v1alpha1.ComposedResource {
	if !slices.ContainsFunc(wave, func(row v1alpha1.ComposedResource) bool { return row.Nested }) {
		return wave
	}
	return slices.DeleteFunc(slices.Clone(wave), func(row v1alpha1.ComposedResource) bool {
		resource := row.Key().GroupResource
		return fate.IsContainer(resource) && resource != fate.Workspaces
	})
}
