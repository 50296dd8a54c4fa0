package agent

import (
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"

	api "go.opendefense.cloud/krop/pkg/apis/agent/v1alpha1"
)

// slowWebhook lets each write of an instance in the side's namespace wait for a function. It returns once the API server calls it.
func (s side) slowWebhook(wait func(admissionv1.Operation)) {
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil {
			s.t.Error(err)
			return
		}
		wait(review.Request.Operation)
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Allowed: review.Request.Name != "probe"}
		_ = json.NewEncoder(w).Encode(review) // the API server may have given up
	}))
	s.t.Cleanup(server.Close)
	authority := base64.StdEncoding.EncodeToString(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	must(s.t, s.add(webhooks, fmt.Sprintf(`
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: %[1]s}
webhooks:
- name: slow.example.org
  admissionReviewVersions: [v1]
  sideEffects: None
  timeoutSeconds: 30
  clientConfig: {url: %[2]q, caBundle: %[3]s}
  namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: %[1]s}}
  rules: [{apiGroups: [%[4]s], apiVersions: ["*"], resources: [stores], operations: ["*"]}]
`, s.namespace, server.URL, authority, s.stores.Group)))
	eventually(s.t, func() error {
		if _, err := s.apply("probe", "", "--dry-run=server"); err == nil {
			return fmt.Errorf("the API server doesn't call %s", server.URL)
		}
		return nil
	})
}

func TestADeletionThatOvertakesTheFinalizerLeavesNothing(t *testing.T) {
	s := shared(t, "overtaken")
	deleting, synced := make(chan struct{}), make(chan struct{})
	beginDeletion := sync.OnceFunc(func() { close(deleting) })
	await := func(event <-chan struct{}) {
		select {
		case <-event:
		case <-t.Context().Done():
		}
	}
	// The finalizer waits until the deletion has read the instance, and the deletion until the workspace has the instance.
	s.local.slowWebhook(func(operation admissionv1.Operation) {
		switch operation {
		case admissionv1.Update:
			await(deleting)
		case admissionv1.Delete:
			beginDeletion()
			await(synced)
		}
	})
	must(t, s.local.create("a", ""))
	deleted := make(chan error, 1)
	go func() { deleted <- s.local.delete(s.local.stores, "a") }()
	s.remote.await(api.Secrets, "a-login")
	close(synced)
	must(t, <-deleted)
	s.local.lacks(s.local.stores, "a")
	s.remote.awaitGone(s.remote.stores, "a")
	s.remote.lacks(api.Secrets, "a-login")
}
