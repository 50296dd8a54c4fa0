package compose

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/events"
	"go.opendefense.cloud/krop/pkg/plane"
)

func (r Request) isolation() engine.Isolation {
	return engine.Isolation{Provider: r.Program.Export.Cluster, Consumer: r.Consumer}
}

// createIsolated creates one of the consumer's isolated namespaces, unless it exists.
func (w *work) createIsolated(ctx context.Context, at plane.Plane, name string) error {
	namespace := &unstructured.Unstructured{}
	namespace.SetAPIVersion("v1")
	namespace.SetKind("Namespace")
	namespace.SetName(name)
	namespace.SetLabels(w.request.isolation().Labels())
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
	if w.move != nil && w.request.Program.Isolates && w.setup().isEmpty() {
		names, ensure, outcome = w.isolatedNamespaces(plan), w.ensureRestored, "given its labels"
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

// ensureRestored is ensureIsolated for a namespace that the provider may have created for a move. The blueprint needs no right to read it.
func (w *work) ensureRestored(ctx context.Context, name string) error {
	return w.unlessDenied(ctx, w.ensureIsolated(ctx, name))
}

// unlessDenied only logs a missing right that the blueprint does not need.
func (w *work) unlessDenied(ctx context.Context, err error) error {
	if _, isDenied := plane.DeniedBy(err); !isDenied || !w.setup().isEmpty() {
		return err
	}
	logger(ctx, w.request).Info("isolated namespace can't be labelled", "err", engine.Truncated(err.Error()))
	return nil
}

// ensureIsolated reads first, so that an idle instance causes no write. It labels a namespace that somebody else has created, or else
// NetworkPolicies would not know it for a consumer's.
func (w *work) ensureIsolated(ctx context.Context, name string) error {
	at, err := w.plane(ctx, v1alpha1.TargetHost)
	if err != nil {
		return err
	}
	wanted := labels.Set(w.request.isolation().Labels())
	switch live, err := at.Get(ctx, plane.Object{GVR: namespaces.WithVersion("v1"), Name: name}); {
	case apierrors.IsNotFound(err):
		return w.createIsolated(ctx, at, name)
	case err != nil, wanted.AsSelectorPreValidated().Matches(labels.Set(live.GetLabels())):
		return err
	default:
		return w.unlessDenied(ctx, labelNamespace(ctx, at, name, wanted))
	}
}
