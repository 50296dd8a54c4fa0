package gc

import (
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/apis/workloads"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/plane"
)

// What krop has stored of a container's contents may be incomplete. After a restore or a crash, the sweep may not have written their
// Orphans yet, and an instance that takes the container back does not know what an earlier one has released in it.

// contentsPage is the number of objects that are read at once.
const contentsPage = 100

// ReadContents implements deletion.Neighbours.
func (n *neighbours) ReadContents(ctx context.Context, container deletion.Child, at plane.Plane) (hasReleased bool, found error) {
	if !fate.IsContainer(container.GroupResource) {
		return false, nil
	}
	for resource, kinds := range n.dataResourcesIn(container) {
		read := &contents{of: resource, kinds: kinds}
		_, err := at.List(ctx, resource.gvr, namespaceInside(container), plane.ListOptions{Labels: labels.Everything(), Limit: contentsPage, Visit: read.visit})
		if err != nil && !plane.IsOutOfSight(err) { // krop need not have the right to list each of them
			return false, fmt.Errorf("reading the contents: %w", err)
		}
		if read.hasReleased {
			return true, nil
		}
		for _, c := range read.unknown {
			s := n.controller.newSweep(ctx, c.export)
			s.recorded = func() { found = deletion.ErrNewOrphans }
			if _, err := s.check(ctx, c); err != nil {
				return false, err
			}
		}
	}
	return false, found
}

// dataResourcesIn are the resources that may have data in a container, each with the kinds that write it. Kubernetes' own count even if
// no blueprint has them any more. A consumer's workspace only shows what the container's export claims.
func (n *neighbours) dataResourcesIn(container deletion.Child) map[planeResource][]*servedKind {
	resources := map[planeResource][]*servedKind{}
	if container.Target == v1alpha1.TargetHost && namespaceInside(container) != "" {
		resources[resourceOn(container.Target, volumeClaims, container.Host)] = nil
		resources[resourceOn(container.Target, workloads.StatefulSets, container.Host)] = nil
	}
	for _, kind := range n.controller.allKinds() {
		if container.Target == v1alpha1.TargetConsumer && kind.export != container.Instance.Export {
			continue
		}
		program, _ := kind.current()
		for _, node := range program.Nodes {
			for _, resource := range resourcesOf(program, node) {
				inside := candidate{export: kind.export, consumer: container.Instance.Cluster, target: resource.target, host: resource.host}
				inside.object.GVR = resource.gvr
				if node.Namespaced {
					inside.object.Namespace = namespaceInside(container)
				}
				isInside := resource.target == container.Target && slices.Contains(inside.located().Containers(), container.Place())
				if isInside && isSearched(&node) && !slices.Contains(resources[resource], kind) {
					resources[resource] = append(resources[resource], kind)
				}
			}
		}
	}
	return resources
}

// isSearched says whether a node's children may hold data, and can be listed. kcp may never confirm a claim on another export's kind, and
// then no list of it counts as complete.
func isSearched(node *engine.Node) bool {
	if node.External || (node.Target == v1alpha1.TargetConsumer && node.Origin.Name != "") {
		return false
	}
	data := fate.Child{Key: v1alpha1.ObjectKey{GroupResource: node.GVR.GroupResource()}, Resource: node.Declared()}.Class().Data
	return data.Mark != v1alpha1.DataNone || data.IsOpen()
}

// namespaceInside is that of the contents; empty unless the container is a Namespace.
func namespaceInside(container deletion.Child) string {
	if container.GroupResource == pass.Namespaces {
		return container.Name
	}
	return ""
}

// contents is a selector that gets the objects of one resource page by page, so that their number needs no bound.
type contents struct {
	of    planeResource
	kinds []*servedKind

	hasReleased bool
	// unknown are the children that neither an inventory nor an Orphan names.
	unknown []candidate
}

func (c *contents) visit(object *unstructured.Unstructured) {
	if object.GetAnnotations()[v1alpha1.AnnotationReleasedBy] != "" && object.GetDeletionTimestamp() == nil {
		c.hasReleased = true
	}
	for _, kind := range c.kinds {
		program, _ := kind.current()
		child := kind.candidateOf(c.of, object)
		isOfKind := object.GetLabels()[v1alpha1.LabelBlueprint] == engine.BlueprintLabel(program.Blueprint) && isMarked(child, object)
		if isOfKind && !kind.index.lists(child) && kind.controller.config.Orphans.Get(child.id()) == nil {
			c.unknown = append(c.unknown, child)
		}
	}
}
