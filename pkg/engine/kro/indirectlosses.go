package kro

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/knownkinds"
)

// Some updates destroy data although krop deletes no child: they make Flux uninstall a release, or repeat a run.

// noteOverwrites finds the runs that nothing waits for. A last step only waits at the end, and so does not count.
func noteOverwrites(nodes []engine.Node) {
	for i := range nodes {
		run := &nodes[i]
		isAwaited := slices.ContainsFunc(nodes, func(other engine.Node) bool {
			return other.BeforeDeletion == 0 && slices.Contains(other.DependsOn, run.ID)
		})
		isRun := run.UpdatePolicy == v1alpha1.UpdateRunOnce && run.BeforeDeletion == 0
		run.Overwrites = isRun && !isAwaited && (run.Data == nil || *run.Data)
	}
}

// noteIdentities gives releases with data their identity, and their sources the part that these have. It warns of a release whose source
// krop does not write, since it sees no change of that.
func (c *compilation) noteIdentities(nodes []engine.Node) (warnings []engine.Warning) {
	for _, r := range c.resources {
		node := &nodes[slices.IndexFunc(nodes, func(node engine.Node) bool { return string(node.ID) == r.ID })]
		release := knownkinds.ReleaseOf(node.GVR.GroupResource())
		if release == nil || !engine.HoldsData(node) {
			continue
		}
		node.Identity = &release.Identity
		source := release.Source
		if source == nil || !source.When.Holds(&unstructured.Unstructured{Object: r.object}) || noteSources(nodes, node, source) {
			continue
		}
		warnings = append(warnings, engine.Warning{Field: r.body().Child("spec").String(), Message: c.about(r, "",
			"if its source gets another chart, the release is uninstalled with its data, and krop cannot ask for a consent: "+source.Repair)})
	}
	return warnings
}

func noteSources(nodes []engine.Node, release *engine.Node, source *knownkinds.ReleaseSource) (found bool) {
	for i := range nodes {
		node := &nodes[i]
		isOfKind := node.GVK.Group == source.Group && slices.Contains(source.Kinds, node.GVK.Kind)
		if isOfKind && engine.HoldsData(node) && slices.Contains(release.DependsOn, node.ID) {
			node.Identity, found = &source.Identity, true
		}
	}
	return found
}
