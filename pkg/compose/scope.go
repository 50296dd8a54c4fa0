package compose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/pkg/compose/handover"
	"go.opendefense.cloud/krop/pkg/compose/rejection"
	"go.opendefense.cloud/krop/pkg/compose/reservation"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/engine/fate"
	"go.opendefense.cloud/krop/pkg/message/redact"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/workload/volumes"
)

// scope is what one call is about: the request, and the facts that all stages share. It knows no child.
type scope struct {
	composer *Composer
	// request gets its Host from the first plan. A handover and the last status replace its Instance.
	request Request
	mode    mode
	// revision is the one that the instance had when the call began.
	revision int64
	// move is set while the instance has children on its previous host.
	move *v1alpha1.Move
	// bindings are only read for an instance that has or wants children in the consumer's workspace.
	bindings   presentBindings
	takeover   handover.Takeover
	exemptions *exemptions
	// warned has the texts that warnOn has got.
	warned sync.Map
}

func (s *scope) plane(ctx context.Context, target v1alpha1.Target) (plane.Plane, error) {
	at, err := s.wholePlane(ctx, target)
	if err != nil {
		return nil, err
	}
	return s.guarded(at, target), nil
}

// wholePlane includes closed namespaces. It is for krop's own checks, which store nothing there and show nobody what they read.
func (s *scope) wholePlane(ctx context.Context, target v1alpha1.Target) (plane.Plane, error) {
	return s.composer.plane(ctx, s.request, target)
}

func (s *scope) writeOptions() plane.WriteOptions {
	return plane.WriteOptions{FieldManager: engine.FieldManager(s.request.Instance.GetUID()), DryRun: s.mode.checksOnly}
}

// createOptions has the API server check the fields of a produced object. Those of a template were checked when it was compiled.
func (s *scope) createOptions(node *engine.Node) plane.WriteOptions {
	options := s.writeOptions()
	options.Strict, options.Warn = node.Produced, s.warnOn(node.Target)
	return options
}

// warnOn collects a plane's warnings for the provider who edits the blueprint. Those of a consumer's workspace are not the provider's.
func (s *scope) warnOn(target v1alpha1.Target) func(text string) {
	if !s.mode.previewsEdit || target == v1alpha1.TargetConsumer {
		return nil
	}
	return func(text string) { s.warned.Store(fmt.Sprintf("the %s plane warns: %s", target, text), true) }
}

// planeWarnings are sorted, and have no values of Secrets. Without a redactor, there are none.
func (s *scope) planeWarnings(secrets *redact.Redactor) (warnings []string) {
	if secrets == nil {
		return nil
	}
	for text := range s.warned.Range {
		warnings = append(warnings, engine.Truncated(secrets.Text(text.(string))))
	}
	slices.Sort(warnings)
	return warnings
}

func (s *scope) dryRunOptions() plane.WriteOptions {
	options := s.writeOptions()
	options.DryRun = true
	return options
}

func (s *scope) read(ctx context.Context, r reading) reading {
	at, err := s.plane(ctx, r.key.Target)
	if err != nil {
		r.err = err
		return r
	}
	r.object, r.err = at.Get(ctx, plane.Object{GVR: r.gvr, Namespace: r.key.Namespace, Name: r.key.Name})
	return r
}

// movesRevision says whether the instance gets another revision. One that names none has the first.
func (s *scope) movesRevision() bool {
	to := s.request.Program.Revision
	return to != s.revision && to != max(s.revision, 1)
}

// allowsDataLoss says whether the instance is getting a revision with the provider's consent for a child.
func (s *scope) allowsDataLoss(row v1alpha1.ComposedResource) bool {
	return s.movesRevision() && s.request.Program.AllowDataLoss[row.ID] > max(s.revision, 1)
}

// withCause is the update of a nested instance with the annotation that says why it is made.
func (s *scope) withCause(a attempt) *unstructured.Unstructured {
	hasOtherRevision := s.mode.isUpdate && engine.RevisionOf(s.request.Before) != s.request.Program.Revision
	isOfRevision := s.movesRevision() || hasOtherRevision || s.request.followsParentsRevision()
	cause := v1alpha1.CauseReferenceChanged
	switch {
	case isOfRevision:
		cause = v1alpha1.CauseRevisionChanged
	case s.mode.isWrite && s.request.isAskedFor():
		cause = v1alpha1.CauseNoConsent
	}
	cause = fate.CauseOfWrite(a.row, a.hash(), cause)
	if isOfRevision && cause == v1alpha1.CauseInstanceChanged { // a provider's consent, which yields to a protection
		cause = v1alpha1.CauseDataLossAllowed
	}
	update := a.child.Object.DeepCopy()
	v1alpha1.Annotate(update, v1alpha1.AnnotationCause, string(cause))
	return update
}

// followsRevision says whether a provider's edit is what changes the children.
func (s *scope) followsRevision() bool {
	return s.movesRevision() || s.request.followsParentsRevision()
}

// asksNested says whether a dry run leaves out the cause, so that a nested instance says which consent its update needs. The cause is only
// known after that.
func (s *scope) asksNested() bool {
	return s.mode.checksOnly && s.mode.isUpdate && !s.followsRevision()
}

// keepsClaims says whether a child is a StatefulSet whose volume claims are known to outlive it.
func (s *scope) keepsClaims(ctx context.Context, key v1alpha1.ObjectKey, live *unstructured.Unstructured) bool {
	set, hasClaims := volumes.Of(key, live)
	if !hasClaims {
		return false
	}
	at, err := s.plane(ctx, key.Target)
	return err == nil && set.Outlive(ctx, at, live.GetUID())
}

func (s *scope) bindingUIDs() (uids []string) {
	for _, owner := range s.bindings.owners {
		uids = append(uids, string(owner.UID))
	}
	return uids
}

// readerOf is the request with whose claims a node reads. The Secret of a nested instance is read through that one's export, which has
// the same provider. So the parent needs no claim on all of the consumer's Secrets.
func (s *scope) readerOf(node *engine.NodePlan) Request {
	request := s.request
	if node.Origin.Name != "" && node.GVR.GroupResource() == corev1.Resource("secrets") {
		request.Program = &engine.Program{Export: node.Origin}
	}
	return request
}

func (s *scope) awaitsOthers(plan *engine.Plan, f rejection.Finding) bool {
	return v1alpha1.WaitsForOthers(s.request.Instance) && dependsOnOthers(plan, f)
}

// dependsOnOthers says whether a finding may end by a change of another object, with instance and blueprint as they are.
func dependsOnOthers(plan *engine.Plan, f rejection.Finding) bool {
	var expression *engine.ExpressionError
	var exists *rejection.ExistsError
	var over *budget.Over
	var answer apierrors.APIStatus
	switch _, denied := plane.DeniedBy(f.Err); {
	case errors.As(f.Err, &over):
		return false
	case errors.As(f.Err, &expression):
		return plan.FailsByReference(expression)
	case f.Node == nil:
		return false
	case denied:
		return f.Key.Target == v1alpha1.TargetConsumer // the binding has to accept a claim
	case errors.As(f.Err, &exists), errors.Is(f.Err, reservation.ErrTaken), lacksNamespace(f.Err), apierrors.HasStatusCause(f.Err, corev1.NamespaceTerminatingCause):
		return true
	case errors.As(f.Err, &answer):
		return isRejectedForOthers(plan, f.Node.ID, answer.Status())
	default:
		return false
	}
}

// isRejectedForOthers is true for a quota, a nested instance that could wait itself, and invalid values that all come from references.
func isRejectedForOthers(plan *engine.Plan, node v1alpha1.NodeID, said metav1.Status) bool {
	if reason := rejection.ReasonOfAnswer(said); reason == v1alpha1.ReasonQuotaExceeded || reason == v1alpha1.ReasonNestedBlocked {
		return true
	}
	fields := rejection.FieldCauses(said)
	return len(fields) > 0 && !slices.ContainsFunc(fields, func(cause metav1.StatusCause) bool { return !plan.IsFromReference(node, cause.Field) })
}
