package migrate

import (
	"context"
	"errors"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/dynamic"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent"
)

func hasAgentFinalizer(object *unstructured.Unstructured) bool {
	return slices.Contains(object.GetFinalizers(), agentFinalizer)
}

func isHeld(o *order) bool { return o.present != nil && hasAgentFinalizer(o.present) }

// free lets a consumer's object be deleted without the agent. The object comes last, since it shows whether anything is left to do.
func (m *agentRun) free(ctx context.Context, o *order) error {
	key := m.saved.throughOld(o)
	if err := m.freeSent(ctx, key); err != nil {
		return err
	}
	live, objects, err := m.get(ctx, key, o.at())
	if live == nil {
		return err
	}
	return removeAgentFinalizer(ctx, objects, live)
}

// freeSent does the same for the Secrets and ConfigMaps in the object's namespace.
func (m *agentRun) freeSent(ctx context.Context, in v1alpha1.InstanceKey) error {
	in.Name = ""
	if m.freed.Has(in) {
		return nil
	}
	workspace, err := m.on(ctx, v1alpha1.TargetConsumer, in)
	if err != nil {
		return err
	}
	for _, resource := range []schema.GroupVersionResource{secrets, configMaps} {
		found, err := items(workspace.Resource(resource).Namespace(in.Namespace).List(ctx, metav1.ListOptions{}))
		if apierrors.IsForbidden(err) || apierrors.IsNotFound(err) { // the export has no claim on them
			continue
		}
		for _, object := range found {
			err = errors.Join(err, removeAgentFinalizer(ctx, workspace.Resource(resource).Namespace(object.GetNamespace()), object))
		}
		if err != nil {
			return err
		}
	}
	m.freed = m.freed.Union(sets.New(in))
	return nil
}

func removeAgentFinalizer(ctx context.Context, objects dynamic.ResourceInterface, live *unstructured.Unstructured) error {
	if !hasAgentFinalizer(live) {
		return nil
	}
	live.SetFinalizers(slices.DeleteFunc(live.GetFinalizers(), func(name string) bool { return name == agentFinalizer }))
	_, err := objects.Update(ctx, live, metav1.UpdateOptions{FieldManager: fieldManager})
	return err
}

// checkStayFree fails if a finalizer has come back, or if the agent has accepted an order since the survey. Those on Secrets are no
// sign: another provider's agent may use the same Secret.
func (m *agentRun) checkStayFree(ctx context.Context) error {
	if slices.ContainsFunc(m.saved.Orders, isHeld) {
		if err := concurrent.Sleep(ctx, reactionTime); err != nil {
			return err
		}
	}
	if err := m.readOldBindings(ctx); err != nil {
		return err
	}
	for _, kind := range m.old.kinds {
		objects, err := m.listOld(ctx, kind.WithVersion(kind.versions[0]))
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(objects, hasAgentFinalizer); i >= 0 {
			return finalError{fmt.Errorf("api-syncagent is running, and could delete objects on the host: stop it. It has put its finalizer on %s %s",
				objects[i].GetKind(), qualified(objects[i].GetNamespace(), objects[i].GetName()))}
		}
	}
	return nil
}
