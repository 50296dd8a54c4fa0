package compose_test

import (
	"context"
	"encoding/json"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	admissionv1 "k8s.io/api/admission/v1"
	registrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
)

// unrevealed is in the answers of the shared plane, and must not reach the consumer.
const unrevealed = "other-tenant"

func TestARefusalOfASharedPlaneSaysItsKindButNotItsWords(t *testing.T) {
	for want, refuse := range map[string]func(*fixture){
		"answers 403 Forbidden, because an admission webhook denies the request":            func(f *fixture) { f.denyByWebhook(denyReview) },
		"answers 500 Internal Server Error, because its call of an admission webhook fails": func(f *fixture) { f.denyByWebhook(http.NotFound) },
		"answers 422 Unprocessable Entity, because an admission policy denies the request":  (*fixture).denyByPolicy,
		"its namespace is being deleted in the provider's workspace": func(f *fixture) {
			f.succeeds(f.client.CoreV1().Namespaces().Delete(f.Context(), f.providerNamespace, metav1.DeleteOptions{}))
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			f := newFixture(t, `
spec:
  schema: {apiVersion: v1alpha1, kind: Database, group: example.org, spec: {size: string}}
  resources:
  - id: record
    target: provider
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: record, namespace: PROVIDER}}`, map[string]any{})
			refuse(f)
			f.succeeds(wait.PollUntilContextTimeout(f.Context(), 50*time.Millisecond, time.Minute, true, func(ctx context.Context) (bool, error) {
				probe := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "probe"}}
				_, err := f.client.CoreV1().ConfigMaps(f.providerNamespace).Create(ctx, probe, metav1.CreateOptions{DryRun: []string{metav1.DryRunAll}})
				return err != nil, nil
			}))
			if got := f.refused().Message; !strings.Contains(got, want+"; krop's log has the details") || strings.Contains(got, unrevealed) {
				t.Errorf("got %q", got)
			}
		})
	}
}

func denyReview(w http.ResponseWriter, r *http.Request) {
	var review admissionv1.AdmissionReview
	if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Result: &metav1.Status{Code: http.StatusForbidden, Message: unrevealed}}
	_ = json.NewEncoder(w).Encode(review) // the API server reports a broken answer
}

// newConfigMapsOfProvider is what the rules match. The namespace is the fixture's own, so they can stay.
func (f *fixture) newConfigMapsOfProvider() (registrationv1.RuleWithOperations, *metav1.LabelSelector) {
	return registrationv1.RuleWithOperations{
		Operations: []registrationv1.OperationType{registrationv1.Create},
		Rule:       registrationv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"configmaps"}},
	}, metav1.SetAsLabelSelector(map[string]string{corev1.LabelMetadataName: f.providerNamespace})
}

func (f *fixture) denyByWebhook(answer http.HandlerFunc) {
	webhook := httptest.NewTLSServer(answer)
	f.Cleanup(webhook.Close)
	rule, namespace := f.newConfigMapsOfProvider()
	_, err := f.client.AdmissionregistrationV1().ValidatingWebhookConfigurations().Create(f.Context(), &registrationv1.ValidatingWebhookConfiguration{
		ObjectMeta: metav1.ObjectMeta{Name: f.providerNamespace},
		Webhooks: []registrationv1.ValidatingWebhook{{
			Name: unrevealed + ".example.org", Rules: []registrationv1.RuleWithOperations{rule}, NamespaceSelector: namespace,
			SideEffects: new(registrationv1.SideEffectClassNone), AdmissionReviewVersions: []string{"v1"},
			ClientConfig: registrationv1.WebhookClientConfig{
				URL: &webhook.URL, CABundle: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: webhook.Certificate().Raw}),
			},
		}},
	}, metav1.CreateOptions{})
	f.succeeds(err)
}

func (f *fixture) denyByPolicy() {
	client, named := f.client.AdmissionregistrationV1(), metav1.ObjectMeta{Name: f.providerNamespace}
	rule, namespace := f.newConfigMapsOfProvider()
	_, err := client.ValidatingAdmissionPolicies().Create(f.Context(), &registrationv1.ValidatingAdmissionPolicy{
		ObjectMeta: named,
		Spec: registrationv1.ValidatingAdmissionPolicySpec{
			MatchConstraints: &registrationv1.MatchResources{
				NamespaceSelector: namespace, ResourceRules: []registrationv1.NamedRuleWithOperations{{RuleWithOperations: rule}},
			},
			Validations: []registrationv1.Validation{{Expression: "false", Message: unrevealed}},
		},
	}, metav1.CreateOptions{})
	f.succeeds(err)
	_, err = client.ValidatingAdmissionPolicyBindings().Create(f.Context(), &registrationv1.ValidatingAdmissionPolicyBinding{
		ObjectMeta: named,
		Spec:       registrationv1.ValidatingAdmissionPolicyBindingSpec{PolicyName: named.Name, ValidationActions: []registrationv1.ValidationAction{registrationv1.Deny}},
	}, metav1.CreateOptions{})
	f.succeeds(err)
}
