package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kcp-dev/logicalcluster/v3"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/kcp"
)

var errNotRouted = errors.New("kcp does not send the workspace's requests to krop yet")

func isOfKrop(object metav1.Object) bool {
	return slices.Contains(object.GetFinalizers(), v1alpha1.Finalizer)
}

func (a *api) pending() []*instance {
	return slices.DeleteFunc(slices.Clone(a.Instances), func(i *instance) bool { return i.Done })
}

// readInstances adds the instances that kcp stores now to those that are known, and returns the former.
func (m *migration) readInstances(ctx context.Context, a *api) ([]*instance, error) {
	bindings, err := m.kcp.BindingsTo(ctx, a.exportKey())
	if err != nil || len(bindings) == 0 {
		return nil, err
	}
	objects, err := m.listInstances(ctx, a.exportKey(), a.Resource, bindings)
	if err != nil {
		return nil, err
	}
	if stored, err := m.isStoredByKcp(ctx, a); err != nil || !stored && a.Begun {
		return nil, err // krop may have answered
	}
	return a.merge(objects), nil
}

// merge takes in what consumers have written meanwhile, but not what an interrupted removal has. An instance that was created
// again keeps the saved children. The result has the instances of the objects.
func (a *api) merge(objects []*unstructured.Unstructured) (merged []*instance) {
	known := map[v1alpha1.InstanceKey]*instance{}
	for _, i := range a.Instances {
		known[a.keyOf(i.Object)] = i
	}
	for _, object := range objects {
		deleted := object.GetDeletionTimestamp() != nil
		i := known[a.keyOf(object)]
		switch {
		case i == nil:
			i = &instance{Object: object, Done: deleted, paths: a.paths}
			a.Instances = append(a.Instances, i)
		case i.Object.GetUID() != object.GetUID() || slices.Contains(object.GetFinalizers(), oldFinalizer):
			i.Object, i.Done = object, deleted
		case !deleted:
			object.SetFinalizers(i.Object.GetFinalizers())
			i.Object = object
		}
		merged = append(merged, i)
	}
	return merged
}

// whileBound lets a step pass if its consumer has left. Otherwise the instances of all others would stay removed.
func (m *migration) whileBound(do func(context.Context, *api, *instance) error) func(context.Context, *api, *instance) error {
	return func(ctx context.Context, a *api, i *instance) error {
		failure := do(ctx, a, i)
		if !apierrors.IsForbidden(failure) {
			return failure
		}
		bindings, err := m.kcp.BindingsTo(ctx, a.exportKey())
		if err != nil || slices.ContainsFunc(bindings, func(b kcp.ConsumerBinding) bool { return b.Cluster == logicalcluster.From(i.Object) }) {
			return failure
		}
		return nil
	}
}

func (m *migration) handOver(ctx context.Context, a *api, i *instance) error {
	key := a.keyOf(i.Object)
	for _, c := range i.Children {
		live, objects, err := m.get(ctx, key, c.location)
		if err == nil && live != nil && engine.OwnedBy(live, c.instanceUID(), key.Cluster) {
			_, err = objects.Update(ctx, handedOver(live, key, c.instanceUID()), metav1.UpdateOptions{FieldManager: engine.FieldManager(c.instanceUID())})
		}
		if err != nil {
			return fmt.Errorf("%s: %w", c, err)
		}
	}
	return nil
}

// removeInstance deletes an instance from kcp's storage, once its last version is saved. kcp orphans whatever else the instance owns,
// including objects that the provider cannot see.
func (m *migration) removeInstance(ctx context.Context, a *api, i *instance) error {
	live, objects, err := m.get(ctx, a.keyOf(i.Object), a.locate(i))
	switch {
	case err != nil || live == nil:
		return err
	case live.GetDeletionTimestamp() != nil && slices.Equal(live.GetFinalizers(), []string{metav1.FinalizerOrphanDependents}):
		return errStillThere
	case live.GetResourceVersion() != i.Object.GetResourceVersion():
		before := *i
		a.merge([]*unstructured.Unstructured{live})
		if err := m.save(); err != nil {
			*i = before // otherwise the next attempt would take this version for saved
			return err
		}
	}
	if stored, err := m.isStoredByKcp(ctx, a); err != nil || !stored {
		return err // an instance of krop must never be deleted
	}
	live.SetFinalizers(slices.DeleteFunc(live.GetFinalizers(), func(name string) bool { return name != metav1.FinalizerOrphanDependents }))
	if live, err = objects.Update(ctx, live, metav1.UpdateOptions{FieldManager: fieldManager}); err != nil {
		return err
	}
	options := withUID(live)
	options.Preconditions.ResourceVersion, options.PropagationPolicy = new(live.GetResourceVersion()), new(metav1.DeletePropagationOrphan)
	return cmp.Or(remove(ctx, objects, live.GetName(), options), errStillThere)
}

func (m *migration) createInstance(ctx context.Context, a *api, i *instance) error {
	next := i.successor()
	live, objects, err := m.get(ctx, a.keyOf(i.Object), a.locate(i))
	if err == nil && live == nil {
		live, err = createInKrop(ctx, objects, next)
	}
	switch {
	case err != nil:
		return err
	case !isOfKrop(live):
		return errNotRouted
	case live.GetAnnotations()[v1alpha1.AnnotationKeptNames] != next.GetAnnotations()[v1alpha1.AnnotationKeptNames]:
		return finalError{errors.New("somebody else has created it meanwhile, with new children beside the old ones: delete it with --cascade=orphan")}
	}
	err = cmp.Or(restoreManagers(ctx, objects, i.Object), m.checkTaken(ctx, a, i, live))
	i.Done = err == nil
	return err
}

// createInKrop asks by a dry run who answers. Until kcp has updated a binding, it would store the instance itself, and then hide it.
func createInKrop(ctx context.Context, objects dynamic.ResourceInterface, object *unstructured.Unstructured) (*unstructured.Unstructured, error) {
	answer, err := objects.Create(ctx, object, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
	if err != nil || !isOfKrop(answer) {
		return nil, cmp.Or(err, errNotRouted)
	}
	return objects.Create(ctx, object, metav1.CreateOptions{FieldManager: fieldManager})
}

// checkTaken checks that the new instance has the very children that the old one had.
func (m *migration) checkTaken(ctx context.Context, a *api, i *instance, created metav1.Object) error {
	key := a.keyOf(i.Object)
	for _, c := range i.Children {
		if !c.Wanted {
			continue
		}
		switch live, _, err := m.get(ctx, key, c.location); {
		case err != nil:
			return err
		case live == nil || !engine.OwnedBy(live, created.GetUID(), key.Cluster):
			return fmt.Errorf("it has not taken %s: see krop why", c)
		case live.GetUID() != c.Metadata.UID:
			m.say("Warning: %s of %s was deleted during the migration, and is a new object.", c, i)
		}
	}
	return nil
}
