package migrate

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
)

// An agent that starts again takes any object that has the name which it would choose, and deletes it with the consumer's binding. It
// does so by putting its label back. An admission policy, the guard, forbids that.

func (s *orders) guardName() string { return "krop-moved-" + string(s.ExportUID) }

func (m *agentRun) guardSpec() admissionv1.ValidatingAdmissionPolicySpec {
	match := &admissionv1.MatchResources{}
	var moved []string
	for _, name := range slices.Sorted(maps.Keys(m.offers)) {
		of, rule := m.offers[name], admissionv1.NamedRuleWithOperations{}
		rule.Operations = []admissionv1.OperationType{admissionv1.Update}
		rule.APIGroups, rule.APIVersions, rule.Resources = []string{of.main().GVR.Group}, []string{"*"}, []string{of.main().GVR.Resource}
		match.ResourceRules = append(match.ResourceRules, rule)
		for _, mark := range []string{v1alpha1.AnnotationReleasedBy, v1alpha1.AnnotationInstance} {
			moved = append(moved, fmt.Sprintf(`oldObject.metadata.?annotations[?%q].orValue("").startsWith(%q)`, mark, of.Export.String()+"|"))
		}
	}
	return admissionv1.ValidatingAdmissionPolicySpec{
		MatchConstraints: match,
		MatchConditions:  []admissionv1.MatchCondition{{Name: "moved", Expression: strings.Join(moved, " || ")}},
		Validations: []admissionv1.Validation{{
			Expression: fmt.Sprintf(`!object.metadata.?labels[?%q].hasValue()`, agentCluster),
			Message:    guardMessage,
			Reason:     new(metav1.StatusReasonForbidden),
		}},
	}
}

const guardMessage = "this object has moved to krop, so api-syncagent must not take it again"

// guard also updates the policy, since a later run may know more kinds.
func (m *agentRun) guard(ctx context.Context) error {
	if err := m.host.createPolicy(ctx, m.saved.guardName(), "api-syncagent", m.guardSpec(), nil); err != nil {
		return err
	}
	client := m.host.typed.AdmissionregistrationV1().ValidatingAdmissionPolicies()
	policy, err := client.Get(ctx, m.saved.guardName(), metav1.GetOptions{})
	if err != nil {
		return err
	}
	policy.Spec = m.guardSpec()
	_, err = client.Update(ctx, policy, metav1.UpdateOptions{FieldManager: fieldManager})
	return err
}

// checkGuarded succeeds when the policy is in effect for a released order.
func (m *agentRun) checkGuarded(ctx context.Context, o *order) error {
	if o.Main == "" {
		return nil
	}
	found, err := m.host.current(ctx, o.Handed[o.Main])
	if found == nil {
		return cmp.Or(err, blocked("%s was deleted or replaced on the host since the plan was made.", o.Handed[o.Main]))
	}
	if err := unstructured.SetNestedField(found.live.Object, o.Key.Cluster.String(), "metadata", "labels", agentCluster); err != nil {
		return err
	}
	if _, err := m.host.at(found.location).Update(ctx, found.live, metav1.UpdateOptions{DryRun: dryRun}); !apierrors.IsForbidden(err) {
		return cmp.Or(err, errors.New("the host does not enforce the admission policy yet"))
	}
	return nil
}
