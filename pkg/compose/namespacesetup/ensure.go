package namespacesetup

import (
	"context"
	"fmt"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/util/sets"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
)

// Ensure creates the namespaces that functions are told. Providers write Secrets there, even if all children are cluster-scoped. It also
// keeps the labels and objects of namespaces up to date. The errors are fit for the instance's user.
func (s *Setup) Ensure(ctx context.Context, of pass.Instance, plan *engine.Plan, isMoving bool) (failures []error) {
	ensureEach := func(names []string, ensure func(context.Context, pass.Instance, string) error, outcome string) {
		for _, name := range names {
			if err := ensure(ctx, of, name); err != nil {
				log := of.Logger(ctx)
				log.Info("isolated namespace can't be set up", "err", engine.Truncated(err.Error()))
				failures = append(failures, fmt.Errorf("the namespace %s can't be %s on the host: krop's log has the details", name, outcome))
			}
		}
	}
	mayWriteThere := func(node engine.NodePlan) bool {
		return node.Target == v1alpha1.TargetHost && (node.Composed || of.From() != nil)
	}
	switch {
	case plan.HostError != nil:
	case of.Program.Isolates && !s.IsEmpty(of):
		ensureEach(isolatedNamespaces(of, plan), s.refreshSetup, "given its labels and objects")
	case of.Program.Isolates && isMoving:
		ensureEach(isolatedNamespaces(of, plan), s.ensureRestored, "given its labels")
	case slices.ContainsFunc(plan.Nodes, mayWriteThere):
		ensureEach(plan.HostNamespaces, s.ensureIsolated, "created")
	}
	return failures
}

// isolatedNamespaces include the instance's own, where Operations write even if no child is in it.
func isolatedNamespaces(of pass.Instance, plan *engine.Plan) []string {
	names := sets.New(plan.HostNamespaces...)
	names.Insert(of.Isolation().Namespace(of.Object.GetNamespace()))
	for i := range plan.Nodes {
		for _, child := range plan.Nodes[i].Children {
			names.Insert(NamespaceOf(child.Key))
		}
	}
	return sets.List(names.Delete(""))
}

// ensureRestored is ensureIsolated for a namespace that the provider may have created for a move. The blueprint needs no right to read it.
func (s *Setup) ensureRestored(ctx context.Context, of pass.Instance, name string) error {
	return s.unlessDenied(ctx, of, s.ensureIsolated(ctx, of, name))
}

// unlessDenied only logs a missing right that the blueprint does not need.
func (s *Setup) unlessDenied(ctx context.Context, of pass.Instance, err error) error {
	if _, isDenied := plane.DeniedBy(err); !isDenied || !s.IsEmpty(of) {
		return err
	}
	log := of.Logger(ctx)
	log.Info("isolated namespace can't be labelled", "err", engine.Truncated(err.Error()))
	return nil
}

// ensureIsolated reads first, so that an idle instance causes no write. It labels a namespace that somebody else has created, or else
// NetworkPolicies would not know it for a consumer's.
func (s *Setup) ensureIsolated(ctx context.Context, of pass.Instance, name string) error {
	at, err := of.Plane(ctx, s.planes, v1alpha1.TargetHost)
	if err != nil {
		return err
	}
	wanted := labels.Set(of.Isolation().Labels())
	switch live, err := at.Get(ctx, plane.Object{GVR: pass.Namespaces.WithVersion("v1"), Name: name}); {
	case apierrors.IsNotFound(err):
		return s.Create(ctx, of, at, name)
	case err != nil, hasLabels(live, wanted):
		return err
	default:
		return s.unlessDenied(ctx, of, labelNamespace(ctx, at, name, wanted))
	}
}

// Create creates one of the consumer's isolated namespaces, unless it exists.
func (s *Setup) Create(ctx context.Context, of pass.Instance, at plane.Plane, name string) error {
	namespace := namespaceNamed(name)
	namespace.SetLabels(of.Isolation().Labels())
	path := s.paths.Of(of.Consumer)
	if !path.Empty() {
		v1alpha1.Annotate(namespace, v1alpha1.AnnotationConsumerPath, path.String())
	}
	_, err := at.Create(ctx, pass.Namespaces.WithVersion("v1"), namespace, plane.WriteOptions{FieldManager: namespaceManager})
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	if err == nil && !path.Empty() {
		s.recent.noteAnnotated(annotatedNamespace{host: of.HostKey(), name: name})
	}
	return err
}

func namespaceNamed(name string) *unstructured.Unstructured {
	namespace := &unstructured.Unstructured{}
	namespace.SetAPIVersion("v1")
	namespace.SetKind("Namespace")
	namespace.SetName(name)
	return namespace
}
