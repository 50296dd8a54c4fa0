package compose

import (
	"context"

	"k8s.io/apimachinery/pkg/types"

	"go.opendefense.cloud/krop/internal/composing/rejection"
	"go.opendefense.cloud/krop/internal/deletion"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
)

// considerNeighbours is the last step before a child is deleted. It releases a container that others need, and says so. A nested instance may
// have released a child in it a moment ago.
func (r remover) considerNeighbours(ctx context.Context, row v1alpha1.ComposedResource, found located) (stays bool, err error) {
	neighbours, child := r.composer.Neighbours, r.request.childAt(row.Key())
	if !engine.IsContainer(row.Key()) {
		return false, neighbours.RecordClaims(ctx, child, found.live)
	}
	if stays, err = neighbours.IsOccupied(ctx, child); !stays || err != nil {
		return false, err
	}
	return true, r.release(ctx, row, found)
}

// noteOccupied finds the containers that the binding must not own, since kcp would delete them with it.
func (c *Composer) noteOccupied(ctx context.Context, request Request, rows []v1alpha1.ComposedResource) {
	for i := range rows {
		if row := &rows[i]; row.Target == v1alpha1.TargetConsumer && row.UID != "" && engine.IsContainer(row.Key()) {
			if occupied, err := c.Neighbours.IsOccupied(ctx, request.childAt(row.Key())); err == nil { // otherwise it stays as it was
				row.Occupied = occupied
			}
		}
	}
}

// checkLeftClaims fails if a new child is a StatefulSet that would get somebody else's volumes.
func (w *writer) checkLeftClaims(key v1alpha1.ObjectKey) error {
	if key.GroupResource != deletion.StatefulSets {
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

// checkNamespace fails if the object in a child's place was made for an instance of this name in an earlier namespace. What is in the
// present namespace was put there by its users, and an isolated namespace belongs to no instance.
func (o *ownership) checkNamespace(a attempt) error {
	request, marks, key := o.scope.request, a.foreign.GetAnnotations(), a.child.Key
	isInside := key.Target == v1alpha1.TargetConsumer && key.Namespace == request.Instance.GetNamespace()
	isOfKey := request.isNamedBy(a.foreign) || marks[v1alpha1.AnnotationReleasedBy] == request.instanceKey().String()
	if !isOfKey || isInside || a.node.Isolated && engine.IsContainer(key) {
		return nil
	}
	return deletion.CheckNamespace(request.Instance, types.UID(marks[v1alpha1.AnnotationNamespaceUID]), deletion.NamespaceOf(request.Instance))
}
