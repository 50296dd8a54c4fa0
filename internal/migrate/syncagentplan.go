package migrate

import (
	"cmp"
	"context"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// plan plans the instance as krop will. The map has the children on the host that exist.
func (f *fitting) plan(ctx context.Context) (plan *engine.Plan, live engine.Observed, _ error) {
	instance := f.instance.DeepCopy()
	if err := engine.SetComposition(instance, v1alpha1.Composition{Composite: f.byFirstIDs(), Host: f.Handover.Host}); err != nil {
		return nil, nil, err
	}
	live, observed, read := engine.Observed{}, engine.Observed{}, engine.ReadResults{}
	// Each node takes at most one round to be read or rendered, and one more for those that read it.
	for range 2*len(f.of.Nodes) + 1 {
		plan = f.of.Plan(instance, f.Key.Cluster, observed, read)
		known := len(observed) + len(read)
		for i := range plan.Nodes {
			if err := cmp.Or(f.readReference(ctx, plan.Nodes[i].Reference, read), f.readChildren(ctx, &plan.Nodes[i], observed, live)); err != nil {
				return nil, nil, err
			}
		}
		if len(observed)+len(read) == known {
			break
		}
	}
	return plan, live, nil
}

func (f *fitting) byFirstIDs() *v1alpha1.CompositeIdentity {
	identity := f.Handover.Composite
	names := map[string]string{}
	for id, name := range composite.KeptNames(&identity) {
		names[f.of.FirstIDs.Of(id)] = name
	}
	identity.Children = &names
	return &identity
}

// readReference takes for absent what the old export has no claim on: api-syncagent has not read it either.
func (f *fitting) readReference(ctx context.Context, reference *engine.Reference, read engine.ReadResults) (err error) {
	if reference == nil {
		return nil
	}
	if _, isRead := read[reference.Key()]; isRead {
		return nil
	}
	var result engine.ReadResult
	at, key := location{reference.Target, reference.GVR, reference.Namespace, reference.Name}, f.Key
	if at.Target == v1alpha1.TargetConsumer {
		key = f.saved.throughOld(f.order)
	}
	if reference.Selector != nil {
		result.Objects, err = f.selected(ctx, key, reference)
	} else {
		var object *unstructured.Unstructured
		if object, _, err = f.get(ctx, key, at); object != nil {
			result.Objects = []*unstructured.Unstructured{object}
		}
	}
	read[reference.Key()] = result
	if apierrors.IsForbidden(err) && at.Target == v1alpha1.TargetConsumer {
		return nil
	}
	return err
}

// readChildren lets a child that does not exist yet stand for itself.
func (f *fitting) readChildren(ctx context.Context, node *engine.NodePlan, observed, live engine.Observed) error {
	for _, child := range node.Children {
		if observed[child.Key] != nil {
			continue
		}
		observed[child.Key] = child.Object
		if node.Target != v1alpha1.TargetHost {
			continue
		}
		found, err := f.host.find(ctx, node.GVK, child.Key.Namespace, child.Key.Name)
		if err != nil {
			return err
		}
		if found != nil {
			observed[child.Key], live[child.Key] = found.live, found.live
		}
	}
	return nil
}
