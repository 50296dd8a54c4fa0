package offerings

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed"
)

// withMetrics are edits by which the Cluster reads a ConfigMap that only some instances have.
func withMetrics(byDefault string) []string {
	return []string{
		"    status:\n", "      metrics: boolean | default=" + byDefault + "\n    status:\n",
		"        storage:", `        monitoring: {customQueriesConfigMap: [{name: "${queries.metadata.name}", key: queries}]}
        storage:`,
		"  resources:\n", `  resources:
  - id: queries
    target: host
    includeWhen: ["${schema.spec.metrics}"]
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: queries}}
`,
	}
}

func (s scene) orderDatabase(user testbed.User) (order, database) {
	s.Helper()
	o := s.of(user, postgres)
	must(s.T, o.create())
	o.await(has(1, "readyInstances"))
	o.await(ready)
	return o, o.database()
}

func TestEditsThatWouldDeleteADatabaseAreRejected(t *testing.T) {
	t.Parallel()
	s := newScene(t, "edited")
	s.offer(postgres)
	o, before := s.orderDatabase(testbed.Consumer)
	for name, edits := range map[string][]string{
		"optional metrics": withMetrics("false"),
		"another name":     {`-db"}`, `-database"}`},
	} {
		if _, err := s.publish(postgres, edits...); err == nil || !strings.Contains(err.Error(), v1alpha1.AnnotationAllowDataLoss) {
			t.Fatalf("%s: %v, want a rejection that names %s", name, err, v1alpha1.AnnotationAllowDataLoss)
		}
	}
	// In an isolated namespace, the name does not depend on the id.
	_, err := s.publish(postgres, "id: cluster", "id: database", "${cluster.", "${database.")
	must(t, err)
	o.await(has(2, "composition", "graphRevision"))
	o.await(ready)
	s.wantDatabase(before)
}

func TestSwitchingMetricsOffMakesAnOrphanOfTheDatabase(t *testing.T) {
	t.Parallel()
	s := newScene(t, "switched")
	s.offer(postgres, withMetrics("true")...)
	o, before := s.orderDatabase(testbed.Consumer)
	o.patch(`{"spec": {"metrics": false}}`)
	eventually(t, func() error { return s.keptAsData(before) })
	s.wantDatabase(before)

	o.patch(`{"spec": {"metrics": true}}`)
	o.await(has(1, "readyInstances"))
	if after := o.database(); after != before {
		t.Errorf("the instance has %+v, want %+v again", after, before)
	}
}

func (s scene) keptAsData(d database) error {
	output, err := bed.Kubectl(testbed.Provider).Run(s.Context(), "get", "orphans", `-o=jsonpath={range .items[*].spec}{.child.uid}={.kept} {end}`)
	if err == nil && !strings.Contains(output.Stdout, string(d.uid)+"="+string(v1alpha1.KeptData)) {
		return fmt.Errorf("%+v is no orphan with data: %s", d, output.Stdout)
	}
	return err
}

const (
	certificateSpec = `      spec:
        # The Certificate's own name has a hash, so each consumer gets another Secret.
        secretName: ${cert.metadata.name}-tls
        dnsNames: ["${schema.spec.domain}"]
        issuerRef: {kind: ClusterIssuer, name: example-ca}`
	// opaqueCertificateSpec lets consumers choose the Secret's name. The compiler cannot show that, since another field has the hash.
	opaqueCertificateSpec = `      spec: >-
        ${{"secretName": dyn(schema.metadata.name + "-tls"), "dnsNames": dyn([schema.spec.domain]),
        "secretTemplate": dyn({"annotations": {"of": cert.metadata.name}}), "issuerRef": dyn({"kind": "ClusterIssuer", "name": "example-ca"})}}`
)

func TestASecondConsumerCannotNameTheSecretOfTheFirst(t *testing.T) {
	t.Parallel()
	s := newScene(t, "shared")
	s.offer(certificate, certificateSpec, opaqueCertificateSpec)
	first, second := s.of(testbed.Consumer, certificate), s.of(testbed.Consumer2, certificate)
	must(t, first.create())
	first.await(ready)
	must(t, first.validFor("shop.example.org"))
	second.wantConflict()

	first.remove() // cert-manager leaves the key on the host
	second.wantConflict()
	must(t, first.create())
	first.await(ready)
}

func (o order) wantConflict() {
	o.Helper()
	var status *apierrors.StatusError
	if err := o.create(); !errors.As(err, &status) || status.Status().Code != http.StatusConflict {
		o.Fatalf("%s: %v, want 409", o, err)
	}
	if _, err := o.core(o.user).Secrets(o.name).Get(o.Context(), o.secret, metav1.GetOptions{}); !apierrors.IsNotFound(err) {
		o.Fatalf("the Secret for the %s: %v, want 404", o, err)
	}
}
