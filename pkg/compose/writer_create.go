package compose

import (
	"context"
	"errors"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/namespacesetup"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/deletion"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/claimscope"
	"go.opendefense.cloud/krop/pkg/plane"
)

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
	if err := w.setup.Create(ctx, w.scope.request.subject(), at, a.child.Key.Namespace); err != nil {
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

// checkLeftClaims fails if a new child would get somebody else's volumes.
func (w *writer) checkLeftClaims(key v1alpha1.ObjectKey) error {
	if !deletion.LeavesClaims(key, "") {
		return nil
	}
	child := w.scope.request.childAt(key)
	for _, of := range w.scope.composer.Neighbours.LeftClaims(child) {
		if of.Cluster != child.Instance.Cluster.String() || of.Namespace != child.Instance.Namespace {
			return rejection.ErrOthersClaims
		}
		if err := deletion.CheckNamespace(w.scope.request.Instance, of.NamespaceUID, child.NamespaceUID); err != nil {
			return err
		}
	}
	return nil
}

// hiddenObject is the conflict with an object that krop can't read. It may be a child that has lost its labels, so nobody is told to
// delete it.
func hiddenObject() *rejection.ExistsError {
	return &rejection.ExistsError{Object: &unstructured.Unstructured{}, Conflict: v1alpha1.NameOfHiddenObject, Remedy: claimscope.ErrHidden.Error() +
		": use another name, or if the object belongs to this instance, run krop bind with --claims=all"}
}
