package compose

import (
	"context"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/internal/composing/namespacesetup"
	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
)

func (r Request) hostKey() v1alpha1.HostKey { return r.subject().HostKey() }

// plane is what a target means for the request's instance.
func (c *Composer) plane(ctx context.Context, request Request, target v1alpha1.Target) (plane.Plane, error) {
	at, err := request.subject().Plane(ctx, c.planes, target)
	if err != nil || target != v1alpha1.TargetConsumer || c.consumers == nil {
		return at, err
	}
	return c.withinClaims(request, at), nil
}

// create creates a child, and its isolated namespace if that is absent. The namespace is no child: other instances use it too, and it may
// hold retained data.
func (w *writer) create(ctx context.Context, at plane.Plane, a attempt) (*unstructured.Unstructured, error) {
	if err := w.checkLeftClaims(a.child.Key); err != nil {
		return nil, err
	}
	if err := w.prepareNamespace(ctx, a.child.Key); err != nil {
		return nil, err
	}
	created, err := at.Create(ctx, a.node.GVR, a.child.Object, w.scope.createOptions(a.node.Node))
	if errors.Is(err, claimscope.ErrHidden) {
		return nil, hiddenObject()
	}
	if w.scope.mode.checksOnly || !a.node.Isolated || !lacksNamespace(err) || !engine.IsIsolatedNamespace(a.child.Key.Namespace) { // a takeover leaves children outside
		return created, err
	}
	if !w.setup.IsEmpty(w.scope.request.subject()) { // the namespace has gone since it was set up
		return nil, err
	}
	if err := namespacesetup.Create(ctx, w.scope.request.subject(), at, a.child.Key.Namespace); err != nil {
		return nil, err
	}
	return at.Create(ctx, a.node.GVR, a.child.Object, w.scope.createOptions(a.node.Node))
}

// prepareNamespace sets up the isolated namespace of a new child. Of dry runs, only that of a move looks at the namespace.
func (w *writer) prepareNamespace(ctx context.Context, child v1alpha1.ObjectKey) error {
	switch name := namespacesetup.NamespaceOf(child); {
	case name == "":
		return nil
	case !w.scope.mode.checksOnly:
		return w.setup.Write(ctx, w.scope.request.subject(), name)
	case w.scope.move != nil:
		return w.setup.CheckNames(ctx, w.scope.request.subject(), name)
	default:
		return nil
	}
}

// ensureHostNamespaces records an event for each namespace that can't be set up, and returns the last of these errors.
func (ap *applier) ensureHostNamespaces(ctx context.Context, plan *engine.Plan) (last error) {
	// A pipeline's pass only keeps cached children if it changes nothing. A missing Secret may have gone with its namespace.
	lacksSecret := slices.ContainsFunc(plan.Connections, func(node engine.NodePlan) bool {
		return node.Reference != nil && len(ap.reader.references[node.Reference.Key()].Objects) == 0
	})
	isResting := ap.scope.request.Program.Pipeline != nil && len(ap.inventory.cached()) > 0 && !lacksSecret
	if isResting && ap.writer.setup.IsEmpty(ap.scope.request.subject()) {
		return nil
	}
	for _, failure := range ap.writer.setup.Ensure(ctx, ap.scope.request.subject(), plan, ap.scope.move != nil) {
		ap.scope.composer.record(ap.scope.request, events.Event{Warning: true, Reason: v1alpha1.ReasonChildFailed, Message: failure.Error()})
		last = failure
	}
	return last
}

// protectSetup keeps children from overwriting the labels and objects of an isolated namespace.
func (p *planner) protectSetup(plan *engine.Plan) {
	for _, key := range p.writer.setup.Protect(p.scope.request.subject(), plan) {
		if state := p.inventory.child(key); state.err == nil {
			state.err = rejection.ErrNameOfSetup
		}
	}
}
