package engine

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// FirstIDs maps the ids that renamed resources have, or have had, to the id that each resource had first. Names of children hash
// the first id, so that they never change. No two resources of a blueprint have the same one.
type FirstIDs map[string]string

// Of returns the first id of a resource.
func (f FirstIDs) Of(id string) string { return cmp.Or(f[id], id) }

// With returns a copy that also has the renames that the resources declare.
func (f FirstIDs) With(resources []v1alpha1.Resource) FirstIDs {
	next := FirstIDs{}
	maps.Copy(next, f)
	for _, resource := range resources {
		if resource.PreviousID != "" {
			next[resource.ID] = f.Of(resource.PreviousID)
		}
	}
	maps.DeleteFunc(next, func(id, first string) bool { return id == first })
	return next
}

// CurrentID returns the id that a resource of another revision has in this program. That is the same one unless it was renamed.
func (p *Program) CurrentID(id v1alpha1.NodeID) v1alpha1.NodeID {
	if len(p.FirstIDs) == 0 {
		return id
	}
	first := p.FirstIDs.Of(string(id))
	for i := range p.Nodes {
		if p.FirstIDs.Of(string(p.Nodes[i].ID)) == first {
			return p.Nodes[i].ID
		}
	}
	return id
}

// Replaced returns the resource of the earlier edition whose children a resource of this one seems to replace, only because its id
// is another: the first has gone, the second is new, and both have the same kind and target. It is empty if there is none.
func (e Edition) Replaced(id v1alpha1.NodeID, before Edition) (replaced v1alpha1.NodeID) {
	if node := e.node(id); node == nil || node.External || !node.hashesNames() || before.hasFirstID(e.FirstIDs.Of(string(id))) {
		return ""
	}
	is := identityOf(e.resource(id))
	for i := range before.Resources {
		gone := &before.Resources[i]
		if e.hasFirstID(before.FirstIDs.Of(gone.ID)) {
			continue
		}
		if was := identityOf(gone); was.Target == is.Target && was.Kind == is.Kind && (replaced == "" || was.Name == is.Name) {
			replaced = v1alpha1.NodeID(gone.ID)
		}
	}
	return replaced
}

func (e Edition) hasFirstID(first string) bool {
	return slices.ContainsFunc(e.Resources, func(resource v1alpha1.Resource) bool { return e.FirstIDs.Of(resource.ID) == first })
}

// IDInUse is the detail of the error for a resource that would share its first id with another one.
func IDInUse(by string) string {
	return fmt.Sprintf("resource %q has or had this id, and keeps its children: choose another id", by)
}
