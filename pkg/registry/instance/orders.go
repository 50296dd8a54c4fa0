package instance

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/registry"
)

// checkOrder keeps a leak from growing: a revision by which one consumer can reach another's objects takes no new instance. One that
// continues what exists is none. The message has no detail, since that would tell the consumer where to look.
func (w *write) checkOrder(ctx context.Context, preflight *compose.Result) error {
	program := w.request.Program
	if preflight.TakesOver || len(program.Leaks()) == 0 {
		return nil
	}
	isPart, err := w.isPartOfStored(ctx, preflight.Instance)
	if isPart || err != nil {
		return err
	}
	return apierrors.NewForbidden(w.DefaultQualifiedResource, w.key.Name, fmt.Errorf(
		"revision %d of the API takes no new instances until its provider has corrected it: ask the provider to read the blueprint's condition %s",
		program.Revision, v1alpha1.ConditionAcceptsOrders))
}

// isPartOfStored says whether a stored instance nests this one. Consumers can write a child's marks, so the parent has to confirm them.
func (w *write) isPartOfStored(ctx context.Context, instance *unstructured.Unstructured) (bool, error) {
	if w.config.Catalog == nil {
		return false, nil
	}
	key := v1alpha1.ParseInstanceKey(instance.GetAnnotations()[v1alpha1.AnnotationInstance])
	served, ok := w.config.Catalog.Lookup(key.Export)
	if !ok || served.Program == nil {
		return false, nil
	}
	parent, err := served.Records.Get(ctx, key)
	switch {
	case apierrors.IsNotFound(err), apierrors.IsBadRequest(err):
		return false, nil
	case err != nil:
		return false, registry.Unavailable("the parent instance can't be read now", err)
	case string(parent.GetUID()) != instance.GetLabels()[v1alpha1.LabelInstanceUID]:
		return false, nil
	}
	isOfThisKind := func(node engine.Node) bool { return !node.External && node.Origin == w.key.Export }
	return slices.ContainsFunc(served.Program.Nodes, isOfThisKind), nil
}
