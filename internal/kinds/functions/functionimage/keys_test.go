package functionimage

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/internal/kinds/functions/functionclient"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/budget"
	"go.opendefense.cloud/krop/test/testbed"
)

// runBinary starts a public function with the files that a new pod would get, and returns its address.
func (s *scene) runBinary() string {
	folder, secret := s.t.TempDir(), get[corev1.Secret](s, secrets)
	for _, file := range get[appsv1.Deployment](s, deployments).Spec.Template.Spec.Volumes[0].Secret.Items {
		if file.Key == caKey || file.Key == clientKey {
			s.t.Errorf("the pod gets %s", file.Key)
		}
		must(s.t, os.WriteFile(filepath.Join(folder, file.Path), secret.Data[file.Key], 0o600))
	}
	running, err := testbed.StartFunction(s.t.Context(), testbed.FunctionOptions{Program: testbed.GoTemplating, CertsDir: folder})
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, running.Close()) })
	return running.Address()
}

func (s *scene) client() functionclient.Endpoint {
	endpoint, err := s.Endpoint(s.t.Context(), s.f)
	must(s.t, err)
	return endpoint
}

// probe calls a binary in place of the Service.
func (s *scene) probe(client functionclient.Endpoint, address string) error {
	client.Address = address
	connection, err := functionclient.Connect(client, budget.Limits{})
	must(s.t, err)
	defer connection.Close()
	return connection.Probe(s.t.Context())
}

func TestEndToEndARenewalRollsThePodsAndEachClientFitsEachPod(t *testing.T) {
	s := newScene(t)
	// It was deployed so long ago that the renewal is due.
	_, err := s.site().ensureSecret(t.Context(), time.Now().Add(renewBefore-validity))
	must(t, err)
	keys := keySet(get[corev1.Secret](s, secrets).Data)
	_, err = s.site().ensure(t.Context(), services, s.site().service())
	must(t, err)
	_, err = s.site().ensure(t.Context(), deployments, s.site().deployment(keys))
	must(t, err)
	oldClient, oldPod := s.client(), s.runBinary()

	s.deploy()
	newClient, newPod := s.client(), s.runBinary()
	if rolled := get[appsv1.Deployment](s, deployments); rolled.Generation != 2 || rolled.Spec.Strategy.RollingUpdate.MaxUnavailable.IntValue() != 0 {
		t.Errorf("the Deployment has the generation %d and %+v", rolled.Generation, rolled.Spec.Strategy)
	}
	if bytes.Equal(oldClient.Certificate, newClient.Certificate) {
		t.Error("the client's certificate was not renewed")
	}
	for _, client := range []functionclient.Endpoint{oldClient, newClient} {
		must(t, s.probe(client, oldPod))
		must(t, s.probe(client, newPod))
	}

	// A later Function of this name has another authority, and may have another image.
	s.f.UID = "second"
	_, err = s.Endpoint(t.Context(), s.f)
	fails(t, err, v1alpha1.ReasonPodsNotReady, "not deployed yet")
	s.deploy()
	stranger := s.client()
	if s.probe(stranger, newPod) == nil {
		t.Error("it trusts the pod of another Function")
	}
	if stranger.CA = newClient.CA; s.probe(stranger, newPod) == nil {
		t.Error("the pod accepts the client of another Function")
	}
}

// An endpoint without a certificate would replace the connection that works.
func TestThereIsNoEndpointUntilALostCertificateIsReplaced(t *testing.T) {
	s := newScene(t)
	s.deploy()
	secret := get[corev1.Secret](s, secrets)
	delete(secret.Data, clientCertificate)
	_, err := s.admin.CoreV1().Secrets(s.Namespace).Update(t.Context(), secret, metav1.UpdateOptions{})
	must(t, err)
	_, err = s.Endpoint(t.Context(), s.f)
	fails(t, err, v1alpha1.ReasonPodsNotReady, "no client certificate")
	s.deploy()
	if len(s.client().Certificate) == 0 {
		t.Error("no certificate was issued")
	}
}

func TestDamagedKeysAreReplaced(t *testing.T) {
	for _, damaged := range []string{caCertificate, caKey, serverCertificate, serverKey, clientCertificate, clientKey} {
		keys, err := keySet(nil).renewed("uid", time.Now())
		must(t, err)
		authority := keys[caKey]
		keys[damaged] = []byte("no PEM")
		keys, err = keys.renewed("uid", time.Now())
		must(t, err)
		if isKept := bytes.Equal(keys[caKey], authority); isKept == (damaged == caCertificate || damaged == caKey) || string(keys[damaged]) == "no PEM" {
			t.Errorf("%s: the authority was kept: %v", damaged, isKept)
		}
	}
}
