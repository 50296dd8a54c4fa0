package compose

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/compose/pass"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/managedfields"
)

// These say why a child could not be dry-run although nothing is wrong with it.
var (
	errNamespaceToCome = errors.New("this instance creates the namespace")
	errKindToCome      = errors.New("this instance creates the kind")
	errNoDryRun        = errors.New("a webhook does not support dry runs")
)

func isSkipped(err error) bool {
	return errors.Is(err, errNamespaceToCome) || errors.Is(err, errKindToCome) || errors.Is(err, errNoDryRun)
}

// webhookDenial is how API servers begin what a webhook has answered. It has no structured form.
const webhookDenial = "admission webhook "

// skipped replaces the error of a dry run if it tells nothing about the real write.
func skipped(plan *engine.Plan, node *engine.NodePlan, err error) error {
	answer := apierrors.APIStatus(nil)
	if !errors.As(err, &answer) {
		return err
	}
	switch said := answer.Status(); {
	case said.Reason == metav1.StatusReasonBadRequest && strings.Contains(said.Message, "does not support dry run"):
		return errNoDryRun
	case plane.IsNotServed(err) && creates(plan, node.Target, kinds...):
		return errKindToCome
	case lacksNamespace(err) && (node.Isolated || creates(plan, node.Target, namespaces)):
		return errNamespaceToCome
	case said.Code == http.StatusNotFound && rejection.ReasonOfAnswer(said) == v1alpha1.ReasonNestedBlocked && readsNewNamespace(plan, node):
		return errNamespaceToCome // for the children of a nested instance
	default:
		return err
	}
}

// readsNewNamespace says whether a node reads a Namespace that has only been dry-run.
func readsNewNamespace(plan *engine.Plan, node *engine.NodePlan) bool {
	isNew := func(child engine.Child) bool { return child.Observed == nil || child.Observed.GetUID() == "" }
	return slices.ContainsFunc(node.DependsOn, func(id v1alpha1.NodeID) bool {
		read := plan.Node(id)
		return read != nil && !read.External && read.GVR.GroupResource() == namespaces && slices.ContainsFunc(read.Children, isNew)
	})
}

func lacksNamespace(err error) bool {
	answer := apierrors.APIStatus(nil)
	if !apierrors.IsNotFound(err) || !errors.As(err, &answer) {
		return false
	}
	about := answer.Status().Details
	return about != nil && about.Kind == namespaces.Resource && about.Group == namespaces.Group
}

var (
	namespaces = pass.Namespaces
	// kinds are the resources that make a plane serve another kind.
	kinds = []schema.GroupResource{
		{Group: "apiextensions.k8s.io", Resource: "customresourcedefinitions"},
		{Group: "apis.kcp.io", Resource: "apibindings"},
	}
)

// creates says whether the plan creates, or may create later, an object of one of the resources. Names aren't compared, since
// those of pending nodes aren't known.
func creates(plan *engine.Plan, target v1alpha1.Target, resources ...schema.GroupResource) bool {
	for i := range plan.Nodes {
		node := &plan.Nodes[i]
		if node.External || node.Target != target || node.Outcome == engine.Ignored {
			continue
		}
		if slices.Contains(resources, node.GVR.GroupResource()) {
			return true
		}
	}
	return false
}

// sampleName is that of objects that are only ever dry-run.
const sampleName = "krop-sample"

// checkElsewhere dry-runs a child whose namespace doesn't exist yet in one that exists, and answers with the object as it
// would be in its own. An error that may come from the other namespace, such as a quota or a policy, proves nothing: then the
// dry run counts as skipped.
func (w *writer) checkElsewhere(ctx context.Context, a attempt) (*unstructured.Unstructured, error) {
	at, err := w.scope.wholePlane(ctx, a.child.Key.Target) // the other namespace need not be open
	if err != nil {
		return nil, err
	}
	object := a.child.Object.DeepCopy()
	object.SetNamespace(w.existingNamespace(a.child.Key.Target))
	var answer *unstructured.Unstructured
	for _, name := range []string{a.child.Key.Name, sampleName} { // another object may have the first name there
		object.SetName(name)
		if answer, err = at.Create(ctx, a.node.GVR, object, w.scope.createOptions(a.node.Node)); !apierrors.IsAlreadyExists(err) {
			break
		}
	}
	switch {
	case err == nil:
		answer.SetNamespace(a.child.Key.Namespace)
		answer.SetName(a.child.Key.Name)
		return answer, nil
	case isInvalidAnywhere(err), errors.Is(err, plane.ErrOutOfTime), w.isOffered(a.node) && deniesValue(err):
		return nil, err
	default:
		return nil, errNamespaceToCome
	}
}

// existingNamespace is the instance's own if it is on the plane, or the one that every API server has.
func (w *writer) existingNamespace(target v1alpha1.Target) string {
	if own := w.scope.request.Instance.GetNamespace(); own != "" && target == v1alpha1.TargetConsumer {
		return own
	}
	return metav1.NamespaceDefault
}

// isInvalidAnywhere says whether an object was rejected for its own fields. Policies of the API server don't name fields, and
// webhooks may depend on the namespace.
func isInvalidAnywhere(err error) bool {
	answer := apierrors.APIStatus(nil)
	if !errors.As(err, &answer) {
		return false
	}
	said := answer.Status()
	if strings.HasPrefix(said.Message, webhookDenial) {
		return false
	}
	return said.Code == http.StatusBadRequest || len(rejection.FieldCauses(said)) > 0
}

// isOffered says whether the API takes its fields from the node's kind. The operator's webhook is then a part of the API's rules.
func (w *writer) isOffered(node *engine.NodePlan) bool {
	api := w.scope.request.Program.Schema
	return api != nil && api.From != nil && api.From.Resource == string(node.ID)
}

// deniesValue says whether a rejection names a field, for a cause that is not about the namespace or about other objects in it.
func deniesValue(err error) bool {
	answer := apierrors.APIStatus(nil)
	return errors.As(err, &answer) && slices.ContainsFunc(rejection.FieldCauses(answer.Status()), func(cause metav1.StatusCause) bool {
		isLookup := cause.Type == metav1.CauseTypeFieldValueNotFound || cause.Type == metav1.CauseTypeFieldValueDuplicate
		return !isLookup && cause.Field != "metadata.namespace"
	})
}

func (w *writer) check(ctx context.Context, plan *engine.Plan, a attempt) attempt {
	if a.child.Observed == nil {
		if a.err = w.scope.request.reserve(a.child.Key); a.err != nil {
			return a
		}
	}
	a = w.writeChild(ctx, a)
	if a.err = skipped(plan, a.node, a.err); errors.Is(a.err, errNamespaceToCome) {
		a.answer, a.err = w.checkElsewhere(ctx, a)
	}
	if a.err == nil && a.child.Observed == nil {
		a.repeats = managedfields.Repeats(a.answer)
		a.answer = a.withFormerStatus(withoutServerFields(a.answer))
	}
	return a
}

// withoutServerFields removes the fields from a dry run's result that only a real write determines.
func withoutServerFields(answer *unstructured.Unstructured) *unstructured.Unstructured {
	out := answer.DeepCopy()
	for _, field := range []string{"uid", "resourceVersion", "creationTimestamp", "selfLink", "managedFields"} {
		unstructured.RemoveNestedField(out.Object, "metadata", field)
	}
	unstructured.RemoveNestedField(out.Object, "status")
	return out
}
