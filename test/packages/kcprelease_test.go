package packages

import (
	"maps"
	"slices"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	corev1 "k8s.io/api/core/v1"

	"go.opendefense.cloud/krop/pkg/apis/wire"
)

func volumeOf(t *testing.T, pod corev1.PodSpec, mount corev1.VolumeMount) corev1.Volume {
	t.Helper()
	i := slices.IndexFunc(pod.Volumes, func(volume corev1.Volume) bool { return volume.Name == mount.Name })
	if i < 0 {
		t.Fatalf("the pod has no volume %s", mount.Name)
	}
	return pod.Volumes[i]
}

// secretsOf lists what a container can read, as SECRET or SECRET/KEY.
func secretsOf(t *testing.T, pod corev1.PodSpec, container corev1.Container) string {
	t.Helper()
	var readable []string
	for _, mount := range container.VolumeMounts {
		if secret := volumeOf(t, pod, mount).Secret; secret != nil {
			name := secret.SecretName
			for _, item := range secret.Items {
				name += "/" + item.Key
			}
			readable = append(readable, name)
		}
	}
	slices.Sort(readable)
	return strings.Join(readable, " ")
}

func TestTheServerReadsOnlyTheSecretsThatItNeeds(t *testing.T) {
	const own = " krop-kcp-client krop-proxy-client krop-serving"
	for _, c := range []struct {
		example string
		changes values
		want    string
	}{
		{"with-kcp-chart", nil, "kcp-ca/tls.crt kcp-client-ca/tls.crt" + own},
		{"with-kcp-chart", values{"kcp.namelessProxy": true}, "kcp-ca/tls.crt kcp-client-ca/tls.crt kcp-requestheader-client-ca/tls.crt" + own},
		{"with-kcp-chart", values{"kcp.withoutForwarding": true}, "kcp-ca/tls.crt kcp-client-ca/tls.crt krop-kcp-client krop-serving"},
		{"with-kcp-chart", values{"kcp.release": "eu"}, "eu-kcp-ca/tls.crt eu-kcp-client-ca/tls.crt" + own},
		{"with-kcp-chart", values{"kcp.release": "kcp-eu"}, "kcp-eu-ca/tls.crt kcp-eu-client-ca/tls.crt" + own},
		{"with-kcp-chart", values{"kcp.fullname": "api"}, "api-ca/tls.crt api-client-ca/tls.crt" + own},
		{"one-replica", values{"certificates.authorityKey": "tls.crt"}, "kcp-client-ca/tls.crt krop-kubeconfig krop-serving"},
		{"shards", nil, "kcp-client-ca/ca.crt kcp-requestheader-ca/ca.crt kcp-serving-ca/ca.crt krop-etcd krop-kcp-client krop-serving"},
	} {
		pod := podsOf(t, mustRender(t, with(t, c.example, c.changes)))[0].Spec
		if got := secretsOf(t, pod, pod.Containers[0]); got != c.want {
			t.Errorf("%s with %v:\n got %s\nwant %s", c.example, c.changes, got, c.want)
		}
	}
}

func TestOnlyTheInitContainerIsAnAdministrator(t *testing.T) {
	chart := mustRender(t, examples(t)["with-kcp-chart"])
	for _, certificate := range all[certmanager.Certificate](t, chart, "Certificate") {
		if spec := certificate.Spec; (spec.Subject != nil && spec.Subject.Organizations[0] != wire.ForwarderName) != (spec.SecretName == "krop-bootstrap-client") {
			t.Errorf("%s has the subject %v", spec.SecretName, spec.Subject)
		}
	}
	pod := podsOf(t, chart)[0].Spec
	if got := secretsOf(t, pod, pod.InitContainers[0]); got != "kcp-ca/tls.crt krop-bootstrap-client" {
		t.Errorf("the init container reads %s", got)
	}
}

func TestTheSecretsOfAReleaseHaveItsNameAndItsLabel(t *testing.T) {
	chart, err := renderRelease(chartFolder, "eu", namespace, with(t, "with-kcp-chart", valuesIn(t, "monitoring: {names: [prometheus]}")))
	must(t, err)
	certificates := all[certmanager.Certificate](t, chart, "Certificate")
	if len(certificates) != 7 {
		t.Errorf("%d certificates, want 7", len(certificates))
	}
	for _, c := range certificates {
		if !strings.HasPrefix(c.Spec.SecretName, "eu-krop-") || c.Spec.SecretTemplate.Labels["krop.opendefense.cloud/release"] != "eu" {
			t.Errorf("%s fills the Secret %s with %v", c.Name, c.Spec.SecretName, c.Spec.SecretTemplate)
		}
	}
}

func TestOwnValuesReplaceDerivedOnes(t *testing.T) {
	chart := mustRender(t, with(t, "with-kcp-chart", values{"externalURL": "https://krop.example.org"}))
	pod := podsOf(t, chart)[0].Spec
	for _, container := range slices.Concat(pod.InitContainers, pod.Containers) {
		if !slices.Contains(container.Args, "--external-url=https://krop.example.org") {
			t.Errorf("%s has %v", container.Name, container.Args)
		}
	}
	if names := all[certmanager.Certificate](t, chart, "Certificate")[0].Spec.DNSNames; !slices.Contains(names, "krop.example.org") {
		t.Errorf("krop serves as %v", names)
	}
}

func TestPrometheusGetsItsCertificateFromKCP(t *testing.T) {
	chart := mustRender(t, with(t, "with-kcp-chart", valuesIn(t, "monitoring: {names: [prometheus], serviceMonitor: {enabled: true}}")))
	client := all[monitoring.ServiceMonitor](t, chart, "ServiceMonitor")[0].Spec.Endpoints[0].TLSConfig
	if authority := client.CA.Secret; authority.Name != "kcp-ca" || authority.Key != "tls.crt" {
		t.Errorf("Prometheus trusts %v", authority)
	}
	if !slices.ContainsFunc(all[certmanager.Certificate](t, chart, "Certificate"), func(c certmanager.Certificate) bool {
		return c.Spec.SecretName == client.KeySecret.Name && c.Spec.IssuerRef.Name == "kcp-client-issuer"
	}) {
		t.Errorf("kcp's Issuer does not fill the Secret %s", client.KeySecret.Name)
	}
}

func TestNothingWritesDuringMaintenance(t *testing.T) {
	for name := range examples(t) {
		pods := podsOf(t, mustRender(t, with(t, name, values{"maintenance": true})))
		if len(pods) != 1 || len(pods[0].Spec.InitContainers) > 0 {
			t.Errorf("%s bootstraps", name)
		}
		if c := pods[0].Spec.Containers[0]; c.Args[0] != "idle" || c.StartupProbe != nil || c.LivenessProbe != nil || c.ReadinessProbe != nil {
			t.Errorf("%s has the container %+v, want an idle one without probes", name, c)
		}
	}
}

func TestTheManualCreatesAllSecretsOfItsValues(t *testing.T) {
	const page = "install-with-own-certificates"
	shown := valuesIn(t, documented(t, page, "yaml", "externalURL"))
	for _, part := range []string{"certManager:", "bootstrap:"} {
		maps.Copy(shown, valuesIn(t, documented(t, page, "yaml", part)))
	}
	for _, chosen := range []values{shown, examples(t)["in-front-of-kcp"]} {
		for _, volume := range podsOf(t, mustRender(t, chosen))[0].Spec.Volumes {
			if volume.Secret != nil && !strings.Contains(documented(t, page, "sh", "create secret"), " "+volume.Secret.SecretName+" ") {
				t.Errorf("the page does not create the Secret %s", volume.Secret.SecretName)
			}
		}
	}
}
