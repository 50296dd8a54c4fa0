package policy

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	admissionv1 "k8s.io/api/admission/v1"
	v1 "k8s.io/api/admissionregistration/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	"go.opendefense.cloud/krop/pkg/transport/dialer"
)

// TestMain names a proxy that passes nothing on. net/http reads the environment only once.
func TestMain(m *testing.M) {
	proxy := httptest.NewServer(http.NotFoundHandler())
	defer proxy.Close()
	if err := errors.Join(os.Setenv("HTTPS_PROXY", proxy.URL), os.Setenv("https_proxy", proxy.URL), os.Unsetenv("NO_PROXY"), os.Unsetenv("no_proxy")); err != nil {
		panic(err)
	}
	m.Run()
}

func TestWebhooksAreCalledWithoutProxyAndCredentials(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var review admissionv1.AdmissionReview
		if err := json.NewDecoder(r.Body).Decode(&review); err != nil || r.Header.Get("Authorization") != "" || len(r.TLS.PeerCertificates) > 0 {
			t.Errorf("the request has credentials, or is malformed: %v", err)
			return
		}
		review.Response = &admissionv1.AdmissionResponse{UID: review.Request.UID, Result: &metav1.Status{Message: "called directly"}}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(review)
	}))
	authority, key, err := cert.GenerateSelfSignedCertKey("localhost", nil, nil)
	must(t, err)
	pair, err := tls.X509KeyPair(authority, key)
	must(t, err)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{pair}, ClientAuth: tls.RequestClientCert}
	server.StartTLS()
	defer server.Close()

	address := strings.Replace(server.URL, "127.0.0.1", "LOCALHOST", 1) // net/http exempts loopback addresses and "localhost"
	if proxy, err := http.ProxyFromEnvironment(httptest.NewRequest(http.MethodPost, address, nil)); proxy == nil {
		t.Fatalf("other clients would use no proxy either: %v", err)
	}
	e := enforcing(t, &rules{validatingWebhooks: []*v1.ValidatingWebhookConfiguration{{Webhooks: []v1.ValidatingWebhook{{
		Name: "hook", ClientConfig: v1.WebhookClientConfig{URL: &address, CABundle: authority}, Rules: []v1.RuleWithOperations{everything},
		ObjectSelector: &metav1.LabelSelector{}, AdmissionReviewVersions: []string{"v1"},
	}}}}}, upgraded)
	e.provider(workspace).config.Allowed, err = dialer.Parse([]string{"127.0.0.1"})
	must(t, err)
	if err := validate(t, e, Request{}); err == nil || !strings.HasSuffix(err.Error(), "called directly") {
		t.Errorf("got %v", err)
	}
}
