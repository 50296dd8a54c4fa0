package agent

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/klog/v2"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
	krop "go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/concurrent/keyed"
	"go.opendefense.cloud/krop/pkg/engine"
)

// controller starts and stops the syncers, and writes the agent's own objects. It never waits for a workspace.
type controller struct {
	*agent
	syncers keyed.Group[string]
	states  board[syncerState]

	sessions sessions
	sweeps   keyed.Group[string]
	// forgottenWrites identifies the last write of status.forgotten to each binding that doesn't show it.
	forgottenWrites map[types.UID]string
}

func newController(a *agent) *controller {
	return &controller{agent: a, states: board[syncerState]{changed: a.changed}}
}

func (c *controller) run(ctx context.Context) {
	defer c.syncers.Wait()
	defer c.sweeps.Wait()
	for ctx.Err() == nil {
		changed, interval := c.changed.Changed(), checkInterval
		if err := c.reconcile(ctx); err != nil && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "the agent's own objects can't be written")
			interval = recheckInterval
		}
		select {
		case <-ctx.Done():
		case <-changed:
		case <-time.After(interval):
		}
	}
}

func (c *controller) reconcile(ctx context.Context) error {
	// An API keeps its syncer without a binding, so that its instances say so, and can be deleted.
	managed, bindings := c.directory.managedAPIs(), c.directory.allBindings()
	apis := sets.New(managed...)
	for _, binding := range bindings {
		for _, listed := range binding.Spec.APIs {
			apis.Insert(listed.Name)
		}
	}
	c.syncers.Set(ctx, apis.UnsortedList(), func(ctx context.Context, name string) { newSyncer(c, name).run(ctx) })
	c.states.keep(apis.Has)
	c.startSweeps(ctx)

	// The webhook comes first: whoever has waited for a binding gets krop's errors.
	errs := []error{c.ensureWebhook(ctx, managed)}
	for _, connection := range c.directory.allConnections() {
		errs = append(errs, c.reportConnection(ctx, connection))
	}
	for _, binding := range bindings {
		if widensUnasked(binding, bindings) {
			errs = append(errs, c.reportBinding(ctx, binding, unasked))
		} else if problem, isKnown := c.problemOfBinding(binding, managed); isKnown {
			errs = append(errs, c.reportBinding(ctx, binding, problem))
		}
	}
	return errors.Join(append(errs, c.reportForgotten(ctx, bindings))...)
}

func (c *controller) reportBinding(ctx context.Context, binding api.Binding, problem api.Problem) error {
	ready := readyUnless(problem, api.ReasonSyncing)
	for _, listed := range binding.Spec.APIs {
		ready.Message = cmp.Or(ready.Message, c.states.get(listed.Name).notice)
	}
	return c.setReady(ctx, resourceOf(binding), &binding.ObjectMeta, binding.Status.Status, ready)
}

func (c *controller) reportConnection(ctx context.Context, connection api.Connection) error {
	state := c.connections.states.get(connection.Name)
	switch {
	case state.uid != connection.UID || state.generation != connection.Generation:
		return nil
	case connection.Spec.Identity == "" && state.identity != "":
		connection.Spec.Identity = state.identity
		return c.patch(ctx, api.Connections, &connection.ObjectMeta, ownPatch{Spec: &connection.Spec})
	default:
		return c.setReady(ctx, api.Connections, &connection.ObjectMeta, connection.Status, readyUnless(state.problem, api.ReasonConnected))
	}
}

// problemOfBinding returns the problem of the first API that has one. Without one, it is only known once all syncers know the binding.
func (c *controller) problemOfBinding(binding api.Binding, managed []string) (_ api.Problem, isKnown bool) {
	isKnown = true
	for _, listed := range binding.Spec.APIs {
		state := c.states.get(listed.Name)
		switch problem := state.problemIn(binding.Namespace); {
		case state.connection != "" && state.connection != binding.Spec.ConnectionRef.Name:
			return api.Problem{Reason: api.ReasonForeignDefinition, Message: fmt.Sprintf("%s belongs to the Connection %s: the annotation %s of its CustomResourceDefinition says so",
				listed.Name, state.connection, api.AnnotationConnection)}, true
		case !strings.Contains(state.bindings, versionOf(binding)):
			isKnown = false
		case problem.Exists():
			return problem, true
		case state.isClusterScoped && binding.Namespace != "":
			return api.Problem{Reason: api.ReasonNotBound, Message: listed.Name + " is cluster-scoped, and needs a ClusterBinding"}, true
		case !slices.Contains(managed, listed.Name):
			isKnown = false
		}
	}
	return api.Problem{}, isKnown
}

func versionOf(binding api.Binding) string {
	return fmt.Sprintf("(%s %d)", binding.UID, binding.Generation)
}

func resourceOf(binding api.Binding) schema.GroupVersionResource {
	if binding.Namespace == "" {
		return api.ClusterBindings
	}
	return api.Bindings
}

func readyUnless(problem api.Problem, ready api.Reason) metav1.Condition {
	if problem.Exists() {
		return metav1.Condition{Type: krop.ConditionReady, Status: metav1.ConditionFalse, Reason: string(problem.Reason), Message: engine.Truncated(problem.Message)}
	}
	return metav1.Condition{Type: krop.ConditionReady, Status: metav1.ConditionTrue, Reason: string(ready)}
}

func (c *controller) setReady(ctx context.Context, resource schema.GroupVersionResource, object metav1.Object, status api.Status, ready metav1.Condition) error {
	ready.ObservedGeneration = object.GetGeneration()
	if !meta.SetStatusCondition(&status.Conditions, ready) {
		return nil
	}
	return c.patch(ctx, resource, object, ownPatch{Status: &status})
}

// ownPatch is a merge patch of the spec or the status.
type ownPatch struct {
	Metadata metav1.ObjectMeta   `json:"metadata"`
	Spec     *api.ConnectionSpec `json:"spec,omitempty"`
	Status   *api.Status         `json:"status,omitempty"`
}

// patch does nothing if the object has changed, since that is an event.
func (c *controller) patch(ctx context.Context, resource schema.GroupVersionResource, object metav1.Object, change ownPatch) error {
	change.Metadata.ResourceVersion = object.GetResourceVersion()
	body, err := json.Marshal(change)
	if err != nil {
		return err
	}
	var below []string
	if change.Status != nil {
		below = []string{"status"}
	}
	_, err = c.local.objects.Resource(resource).Namespace(object.GetNamespace()).
		Patch(ctx, object.GetName(), types.MergePatchType, body, metav1.PatchOptions{FieldManager: api.Name}, below...)
	if apierrors.IsConflict(err) || apierrors.IsNotFound(err) {
		return nil
	}
	return err
}
