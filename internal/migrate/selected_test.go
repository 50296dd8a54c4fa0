package migrate

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/kubernetes"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/pkg/engine"
	"go.opendefense.cloud/krop/pkg/plane"
	"go.opendefense.cloud/krop/pkg/plane/planetest"
)

func TestThePlanSelectsOnTheHostWhatTheServerWill(t *testing.T) {
	host, login := kubernetes.NewForConfigOrDie(server.Admin).CoreV1(), labels.Set{"login": t.Name()}
	own, other := engine.Isolation{Provider: "provider", Consumer: "consumer"}, engine.Isolation{Provider: "provider", Consumer: "other"}
	for _, namespace := range []string{own.Namespace("logins"), other.Namespace("logins")} {
		if _, err := host.Namespaces().Create(t.Context(), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: namespace}}, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		secret := &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Name: "login", Labels: login}}
		if _, err := host.Secrets(namespace).Create(t.Context(), secret, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	planes, err := plane.New(plane.Config{Kcp: server.Admin, Host: server.Admin, Consumers: planetest.Consumers(server.Admin.Host)})
	if err != nil {
		t.Fatal(err)
	}
	key := v1alpha1.InstanceKey{Export: v1alpha1.ExportKey{Cluster: own.Provider}, Cluster: own.Consumer}
	reference := &engine.Reference{Target: v1alpha1.TargetHost, GVR: corev1.SchemeGroupVersion.WithResource("secrets"), Selector: login.AsSelector()}
	found, err := (&clients{planes: planes}).selected(t.Context(), key, reference)
	if err != nil || len(found) != 1 || !own.Has(found[0].GetNamespace()) {
		t.Errorf("found %v: %v", found, err)
	}
}
