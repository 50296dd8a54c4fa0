package compose

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
)

// createIsolated creates one of the consumer's isolated namespaces, unless it exists.
func (w *work) createIsolated(ctx context.Context, at plane.Plane, name string) error {
	namespace := &unstructured.Unstructured{}
	namespace.SetAPIVersion("v1")
	namespace.SetKind("Namespace")
	namespace.SetName(name)
	namespace.SetLabels(engine.Isolation{Provider: w.request.Program.Export.Cluster, Consumer: w.request.Consumer}.Labels())
	_, err := at.Create(ctx, namespaces.WithVersion("v1"), namespace, plane.WriteOptions{FieldManager: namespaceManager})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// ensureHostNamespaces creates the namespaces that functions are told. Providers write Secrets there, even if all children are
// cluster-scoped. It also keeps the labels and objects of namespaces up to date. The error is fit for the instance's user.
func (w *work) ensureHostNamespaces(ctx context.Context, plan *engine.Plan) (failure error) {
	if plan.HostError != nil {
		return nil
	}
	names, ensure, outcome := w.namespacesToSetUp(plan), w.refreshSetup, "given its labels and objects"
	isOnHost := func(node engine.NodePlan) bool { return node.Composed && node.Target == v1alpha1.TargetHost }
	if len(names) == 0 && slices.ContainsFunc(plan.Nodes, isOnHost) {
		names, ensure, outcome = plan.HostNamespaces, w.ensureIsolated, "created"
	}
	for _, name := range names {
		if err := ensure(ctx, name); err != nil {
			logger(ctx, w.request).Info("isolated namespace can't be set up", "err", engine.Truncated(err.Error()))
			failure = fmt.Errorf("the namespace %s can't be %s on the host: krop's log has the details", name, outcome)
			w.composer.record(w.request, events.Event{Warning: true, Reason: v1alpha1.ReasonChildFailed, Message: failure.Error()})
		}
	}
	return failure
}

// ensureIsolated reads first, so that an idle instance causes no write.
func (w *work) ensureIsolated(ctx context.Context, name string) error {
	at, err := w.plane(ctx, v1alpha1.TargetHost)
	if err != nil {
		return err
	}
	if _, err := at.Get(ctx, plane.Object{GVR: namespaces.WithVersion("v1"), Name: name}); !apierrors.IsNotFound(err) {
		return err
	}
	return w.createIsolated(ctx, at, name)
}
