package blueprint

import (
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry/footprint"
)

// history is the stored revisions of a blueprint, the oldest first.
type history []*v1alpha1.GraphRevision

// newest is empty if there is no revision.
func (h history) newest() v1alpha1.GraphRevisionSpec {
	if len(h) == 0 {
		return v1alpha1.GraphRevisionSpec{}
	}
	return h[len(h)-1].Spec
}

// resourcesOf returns the resources of a revision, with their defaults; nil if it isn't stored.
func (h history) resourcesOf(number int64) []v1alpha1.Resource {
	if i := slices.IndexFunc(h, func(revision *v1alpha1.GraphRevision) bool { return revision.Spec.Revision == number }); i >= 0 {
		return engine.Defaulted(h[i].Spec.Graph).Resources
	}
	return nil
}

// ids are those that the revisions and more resources mention.
func (h history) ids(more ...v1alpha1.Resource) sets.Set[string] {
	ids := sets.New[string]()
	add := func(resources []v1alpha1.Resource) {
		for _, resource := range resources {
			ids.Insert(resource.ID, resource.PreviousID)
		}
	}
	add(more)
	for _, revision := range h {
		add(revision.Spec.Graph.Resources)
	}
	return ids.Delete("")
}

// next returns the number and the graph of the next revision, and what it carries on from earlier ones, since instances may skip
// those. Ids that no stored revision mentions are dropped, which bounds both maps.
func (h history) next(spec v1alpha1.ResourceGraphDefinitionSpec, mayLoseData []string) v1alpha1.GraphRevisionSpec {
	newest := h.newest()
	next := v1alpha1.GraphRevisionSpec{
		Revision: newest.Revision + 1, Graph: engine.GraphOf(spec),
		FirstIDs: engine.FirstIDs(newest.FirstIDs).With(spec.Resources), AllowDataLoss: map[string]int64{},
	}
	maps.Copy(next.AllowDataLoss, newest.AllowDataLoss)
	for _, id := range mayLoseData {
		next.AllowDataLoss[id] = next.Revision
	}
	ids := h.ids(spec.Resources...)
	maps.DeleteFunc(next.AllowDataLoss, func(id string, _ int64) bool { return !ids.Has(id) })
	maps.DeleteFunc(next.FirstIDs, func(id, _ string) bool { return !ids.Has(id) })
	return next
}

// asRevision returns a copy of a program with what only its revision knows.
func asRevision(program *engine.Program, revision v1alpha1.GraphRevisionSpec) *engine.Program {
	out := *program
	out.Revision, out.AllowDataLoss, out.FirstIDs = revision.Revision, revision.AllowDataLoss, revision.FirstIDs
	out.CompiledBytes = footprint.OfCompiled(revision.Graph)
	return &out
}
