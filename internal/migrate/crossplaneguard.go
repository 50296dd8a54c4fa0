package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/engine/composite"
)

// A composite that Crossplane reconciles takes each object without a controller that it finds by reference or by name. A new one, as
// after GitOps has applied a deleted claim again, can also get the same external names. Nothing on the old objects prevents both. So
// an admission policy, the guard, admits these composites only if they are paused.

var (
	policies       = admissionv1.SchemeGroupVersion.WithResource("validatingadmissionpolicies")
	policyBindings = admissionv1.SchemeGroupVersion.WithResource("validatingadmissionpolicybindings")
)

func (t *transfer) guardName() string { return "krop-moved-" + string(t.Root.Composite.Metadata.UID) }

func (t *transfer) guardSpec() admissionv1.ValidatingAdmissionPolicySpec {
	var moved []string
	match := &admissionv1.MatchResources{}
	for _, c := range t.Root.all() {
		xr, rule := c.Composite, admissionv1.NamedRuleWithOperations{}
		rule.Operations = []admissionv1.OperationType{admissionv1.Create, admissionv1.Update}
		rule.APIGroups, rule.APIVersions, rule.Resources = []string{xr.Resource.Group}, []string{"*"}, []string{xr.Resource.Resource}
		match.ResourceRules = append(match.ResourceRules, rule)
		named := namesObject("object.?metadata", xr)
		if c.Claim != nil {
			named += " || " + namesObject("object.?spec.?claimRef", c.Claim)
		}
		moved = append(moved, fmt.Sprintf("request.kind.group == %q && request.kind.kind == %q && (%s)", xr.Resource.Group, xr.Kind, named))
	}
	return admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: match,
		MatchConditions:  []admissionv1.MatchCondition{{Name: "moved", Expression: strings.Join(moved, " || ")}},
		Validations: []admissionv1.Validation{{
			Expression: fmt.Sprintf(`object.metadata.?annotations[?%q].orValue("") == "true"`, annotationPaused),
			Message:    fmt.Sprintf("the resources of %s have moved to krop, so Crossplane must not compose them again", t),
			Reason:     new(metav1.StatusReasonForbidden),
		}},
	}
}

func namesObject(reference string, o *original) string {
	return fmt.Sprintf(`%[1]s.?name.orValue("") == %[2]q && %[1]s[?"namespace"].orValue("") == %[3]q`, reference, o.Name, o.Namespace)
}

func (h *hostCluster) createGuard(ctx context.Context, t *transfer, dryRun []string) error {
	return h.createPolicy(ctx, t.guardName(), "crossplane", t.guardSpec(), dryRun)
}

// createPolicy creates a policy that denies, with its binding, unless they exist.
func (h *hostCluster) createPolicy(ctx context.Context, name, source string, spec admissionv1.ValidatingAdmissionPolicySpec, dryRun []string) error {
	client, options := h.typed.AdmissionregistrationV1(), metav1.CreateOptions{FieldManager: fieldManager, DryRun: dryRun}
	metadata := metav1.ObjectMeta{Name: name, Labels: map[string]string{composite.LabelHandover: source}}
	_, err := client.ValidatingAdmissionPolicies().Create(ctx, &admissionv1.ValidatingAdmissionPolicy{ObjectMeta: metadata, Spec: spec}, options)
	if err == nil || apierrors.IsAlreadyExists(err) {
		binding := &admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: metadata}
		binding.Spec.PolicyName, binding.Spec.ValidationActions = metadata.Name, []admissionv1.ValidationAction{admissionv1.Deny}
		_, err = client.ValidatingAdmissionPolicyBindings().Create(ctx, binding, options)
	}
	if apierrors.IsAlreadyExists(err) {
		return nil
	}
	return err
}

// guard succeeds when the policy is in effect, and nobody has resumed a composite before that.
func (m *crossplaneRun) guard(ctx context.Context, t *transfer) error {
	if err := m.host.createGuard(ctx, t, nil); err != nil {
		return err
	}
	for _, c := range t.Root.all() {
		found, err := m.host.current(ctx, c.Composite)
		if err != nil {
			return err
		} else if found == nil {
			continue
		}
		if found.Metadata.Annotations[annotationPaused] != "true" {
			return blocked("Somebody has unpaused %s. Go back with --undo, and begin again.", found)
		}
		removeAnnotation(found.live, annotationPaused)
		if _, err := m.host.at(found.location).Update(ctx, found.live, metav1.UpdateOptions{DryRun: dryRun}); !apierrors.IsForbidden(err) {
			return cmp.Or(err, errors.New("the host does not enforce the admission policy yet"))
		}
	}
	return nil
}

func (h *hostCluster) removePolicy(ctx context.Context, name string) error {
	return errors.Join(
		remove(ctx, h.objects.Resource(policyBindings), name, metav1.DeleteOptions{}),
		remove(ctx, h.objects.Resource(policies), name, metav1.DeleteOptions{}),
	)
}
