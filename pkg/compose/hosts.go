package compose

import (
	"cmp"
	"context"
	"errors"
	"strconv"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/internal/api/claimscope"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// namespaceManager is the field manager of isolated namespaces, which belong to no instance.
const namespaceManager = "krop"

func (r Request) hostKey() v1alpha1.HostKey {
	return r.Program.Export.Host(cmp.Or(r.host, engine.HostOf(r.Instance)))
}

// plane is what a target means for the request's instance.
func (c *Composer) plane(ctx context.Context, request Request, target v1alpha1.Target) (plane.Plane, error) {
	at, err := plane.On(c.planes, request.hostKey()).For(ctx, target, request.Program.Export, request.Consumer)
	if err != nil || target != v1alpha1.TargetConsumer || c.consumers == nil {
		return at, err
	}
	return c.withinClaims(request, at), nil
}

// place is the function place, with the name of the instance's Host.
func (r Request) place(target v1alpha1.Target) string {
	if host := r.hostKey().Name; target == v1alpha1.TargetHost && host != "" {
		return place(target) + " " + strconv.Quote(host)
	}
	return place(target)
}

// create creates a child, and its isolated namespace if that is absent. The namespace is no child: other instances use it too, and it may
// hold retained data.
func (w *work) create(ctx context.Context, at plane.Plane, a attempt) (*unstructured.Unstructured, error) {
	if err := w.checkLeftClaims(a.child.Key); err != nil {
		return nil, err
	}
	if err := w.setUp(ctx, isolatedNamespaceOf(a.child.Key)); err != nil {
		return nil, err
	}
	created, err := at.Create(ctx, a.node.GVR, a.child.Object, w.createOptions(a.node.Node))
	if errors.Is(err, claimscope.ErrHidden) {
		return nil, hiddenObject()
	}
	if w.dryRun || !a.node.Isolated || !lacksNamespace(err) || !engine.IsIsolatedNamespace(a.child.Key.Namespace) { // a takeover leaves children outside
		return created, err
	}
	if !w.setup().isEmpty() { // the namespace has gone since it was set up
		return nil, err
	}
	if err := w.createIsolated(ctx, at, a.child.Key.Namespace); err != nil {
		return nil, err
	}
	return at.Create(ctx, a.node.GVR, a.child.Object, w.createOptions(a.node.Node))
}
