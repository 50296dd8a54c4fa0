package gc

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/selection"

	"go.opendefense.cloud/krop/internal/composing"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// The data of an absent instance keeps its containers by its Orphan. After a restore or a crash, the sweep may not have written that yet.

// contentsPage is the number of children that are read at once.
const contentsPage = 100

// RecordContents implements deletion.Neighbours. It leaves out a consumer's workspace, which each export sees through its own claims.
func (n *neighbours) RecordContents(ctx context.Context, container deletion.Child, at plane.Plane) error {
	if container.Target == v1alpha1.TargetConsumer || !engine.IsContainer(container.ObjectKey) {
		return nil
	}
	var found error
	for resource, kinds := range n.dataResourcesIn(container) {
		unknown, err := listUnknown(ctx, at, container, resource, kinds)
		if plane.IsTransient(err) || ctx.Err() != nil { // what krop may not list, it does not watch either
			return fmt.Errorf("reading the contents: %w", cmp.Or(err, ctx.Err()))
		}
		for _, c := range unknown {
			s := n.controller.newSweep(ctx, c.export)
			s.recorded = func() { found = deletion.ErrNewOrphans }
			if _, err := s.check(ctx, c); err != nil {
				return err
			}
		}
	}
	return found
}

// dataResourcesIn are the resources that may have data in a container, each with the kinds that write it.
func (n *neighbours) dataResourcesIn(container deletion.Child) map[planeResource][]*servedKind {
	resources := map[planeResource][]*servedKind{}
	for _, kind := range n.controller.allKinds() {
		program, _ := kind.current()
		for _, node := range program.Nodes {
			data := engine.DataFinding{}.Reviewed(node.GVR.GroupResource(), &node, nil)
			if node.External || (data.Mark == v1alpha1.DataNone && !data.IsOpen()) {
				continue
			}
			for _, resource := range resourcesOf(program, node) {
				inside := candidate{export: kind.export, target: resource.target, host: resource.host, object: plane.Object{GVR: resource.gvr}}
				if node.Namespaced {
					inside.object.Namespace = namespaceInside(container)
				}
				if slices.Contains(inside.located().Containers(), container.Place()) && !slices.Contains(resources[resource], kind) {
					resources[resource] = append(resources[resource], kind)
				}
			}
		}
	}
	return resources
}

// namespaceInside is that of the contents; empty unless the container is a Namespace.
func namespaceInside(container deletion.Child) string {
	if container.GroupResource == composing.Namespaces {
		return container.Name
	}
	return ""
}

// visiting is a selector that gets the objects of a list page by page, so that their number needs no bound.
type visiting struct {
	labels.Selector
	visit func(*unstructured.Unstructured)
}

// Visit is called by the plane.
func (v visiting) Visit(object *unstructured.Unstructured) { v.visit(object) }

// listUnknown finds the children in a container that neither an inventory nor an Orphan names.
func listUnknown(ctx context.Context, at plane.Plane, container deletion.Child, of planeResource, kinds []*servedKind) (unknown []candidate, _ error) {
	isChild, err := labels.NewRequirement(v1alpha1.LabelInstanceUID, selection.Exists, nil)
	if err != nil {
		return nil, err
	}
	children := visiting{Selector: labels.NewSelector().Add(*isChild), visit: func(child *unstructured.Unstructured) {
		for _, kind := range kinds {
			program, _ := kind.current()
			c := kind.candidateOf(of, child)
			isOfKind := child.GetLabels()[v1alpha1.LabelBlueprint] == engine.BlueprintLabel(program.Blueprint) && isMarked(c, child)
			if isOfKind && !kind.index.lists(c) && kind.controller.config.Orphans.Get(c.id()) == nil {
				unknown = append(unknown, c)
			}
		}
	}}
	listed, err := at.List(ctx, of.gvr, namespaceInside(container), children, contentsPage)
	for _, child := range listed { // a plane that does not visit
		children.Visit(child)
	}
	return unknown, err
}
