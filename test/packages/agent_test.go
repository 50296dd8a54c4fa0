package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	admissionregistrationv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

const agentChartFolder = "../../charts/krop-agent"

func renderAgent(t *testing.T) rendered {
	t.Helper()
	chart, err := renderChart(agentChartFolder, values{
		"image": values{"repository": "registry.example.org/krop", "pullSecrets": []any{"pull"}}, "serviceMonitor": values{"enabled": true},
		"extraArgs": []any{"-v=2"}, "env": []any{values{"name": "NO_PROXY", "value": "localhost"}}, "nodeSelector": values{"pool": "system"},
	})
	must(t, err)
	return chart
}

func TestClusterAcceptsTheAgentsChart(t *testing.T) {
	t.Parallel()
	c, chart := startCluster(t), renderAgent(t)
	files, err := filepath.Glob(filepath.Join(agentChartFolder, "crds", "*.yaml"))
	if err != nil || len(files) != 3 {
		t.Fatalf("definitions: %v, %v", files, err)
	}
	for _, file := range files {
		definitions, err := objectsIn(string(contentOf(t, file)))
		must(t, err)
		chart.objects = append(chart.objects, definitions...)
	}
	for _, object := range chart.objects {
		if object.GetKind() != "ServiceMonitor" {
			must(t, c.create(t, object))
		}
	}
	must(t, c.createPod(t, podsOf(t, chart)[0]))

	t.Run("a protected instance is not deleted without the agent", c.checkProtectionFailsClosed)
	t.Run("--cascade is not forgotten without the agent", c.checkCascadeStays)
}

func TestTheAgentsObjectsFitTogether(t *testing.T) {
	chart := renderAgent(t)
	pod, service := podsOf(t, chart)[0], all[corev1.Service](t, chart, "Service")[0]
	webhook := all[admissionregistrationv1.ValidatingWebhookConfiguration](t, chart, "ValidatingWebhookConfiguration")[0].Webhooks[0]
	if to := webhook.ClientConfig.Service; to.Name != service.Name || to.Namespace != service.Namespace || service.Spec.Ports[0].Port != 443 {
		t.Errorf("the webhook leads to %+v", to)
	}
	for key, value := range service.Spec.Selector {
		if pod.Labels[key] != value {
			t.Errorf("the pod lacks the label %s", key)
		}
	}
	if port := all[monitoring.ServiceMonitor](t, chart, "ServiceMonitor")[0].Spec.Endpoints[0].Port; port != service.Spec.Ports[1].Name {
		t.Errorf("Prometheus scrapes the port %s", port)
	}
	for _, rule := range all[rbacv1.ClusterRole](t, chart, "ClusterRole")[0].Rules {
		if granted := slices.Concat(rule.APIGroups, rule.Resources, rule.Verbs); slices.Contains(granted, "*") || slices.Contains(granted, "secrets") {
			t.Errorf("the agent has this right everywhere: %v", rule)
		}
	}
	command := exec.CommandContext(t.Context(), "../../bin/krop", append(pod.Spec.Containers[0].Args, "--kubeconfig="+filepath.Join(t.TempDir(), "absent"))...)
	command.Env = append(os.Environ(), "KUBERNETES_SERVICE_HOST=")
	if output, err := command.CombinedOutput(); err == nil || !strings.Contains(string(output), "no such file") {
		t.Errorf("%v: %v\n%s\nwant it to miss its kubeconfig, and nothing else", command.Args, err, output)
	}
	if _, err := renderChart(agentChartFolder, nil); err == nil || !strings.Contains(err.Error(), "image.repository is required") {
		t.Errorf("without an image: %v", err)
	}
}
