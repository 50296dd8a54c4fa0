package instance

import (
	"context"
	"errors"
	"fmt"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
	"go.opendefense.cloud/krop/pkg/storage/fence"
)

// checkNames rejects a write that adds a child with an exact name which another replica has given to another instance. Within a
// process, compose.Names does that. old is the stored instance, or nil.
func (w *write) checkNames(ctx context.Context, plan *engine.Plan, old *unstructured.Unstructured) error {
	if w.guard == nil || w.config.Catalog == nil {
		return nil
	}
	nodes := newExactNames(plan, old)
	if v1alpha1.WaitsForOthers(w.request.Instance) {
		dropAwaited(nodes, plan)
	}
	if len(nodes) == 0 {
		return nil
	}
	names := sets.KeySet(nodes)
	return w.guard.Check(ctx, func(ctx context.Context) error {
		taken, err := w.config.Catalog.TakenNamesOn(ctx, w.key, plan.Host, names)
		if err != nil {
			// The cause may name another provider's API, so it is only logged.
			return registry.Unavailable("the names of other instances' children can't be read now", errors.New(err.Error()))
		}
		if name, isTaken := taken.PopAny(); isTaken {
			conflict := apierrors.NewConflict(w.DefaultQualifiedResource, w.key.Name,
				fmt.Errorf("resource %q: another instance has a child of this name on the %s plane", nodes[name], name.Target))
			if old != nil {
				conflict.ErrStatus.Reason = metav1.StatusReasonAlreadyExists // tools that force an update delete the instance for a Conflict
			}
			return conflict
		}
		return nil
	}, w.subjectsOf(names)...)
}

// newExactNames maps the children with exact names that the stored inventory doesn't have to their nodes.
func newExactNames(plan *engine.Plan, old *unstructured.Unstructured) map[v1alpha1.ObjectKey]v1alpha1.NodeID {
	nodes := map[v1alpha1.ObjectKey]v1alpha1.NodeID{}
	for i := range plan.Nodes {
		if node := &plan.Nodes[i]; node.HasExactNames() {
			for _, child := range node.Children {
				if !child.GeneratedName {
					nodes[child.Key] = node.ID
				}
			}
		}
	}
	if len(nodes) > 0 {
		for child := range engine.WantedChildren(old) {
			delete(nodes, child)
		}
	}
	return nodes
}

// dropAwaited removes the children that no dry run has found free. The instance waits for them, and takes no object that exists.
func dropAwaited(names map[v1alpha1.ObjectKey]v1alpha1.NodeID, plan *engine.Plan) {
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			if child.Observed == nil {
				delete(names, child.Key)
			}
		}
	}
}

// subjectsOf groups names by their planes.
func (w *write) subjectsOf(names sets.Set[v1alpha1.ObjectKey]) (subjects []fence.Subject) {
	scopes := map[string][]string{}
	for name := range names {
		scope := string(name.Target)
		if name.Target == v1alpha1.TargetProvider {
			scope = w.key.Export.Cluster.String()
		}
		scopes[scope] = append(scopes[scope], name.Namespace+"/"+name.Name)
	}
	for scope, names := range scopes {
		subjects = append(subjects, fence.Subject{Scope: scope, Names: names})
	}
	return subjects
}
