package packages

import (
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	certmanager "github.com/cert-manager/cert-manager/pkg/apis/certmanager/v1"
	monitoring "github.com/prometheus-operator/prometheus-operator/pkg/apis/monitoring/v1"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	rbacv1 "k8s.io/api/rbac/v1"

	"go.opendefense.cloud/krop/manifests"
)

// TestContainersStartWithFlagsThatKropKnows runs each container's command here, where its files are missing.
func TestContainersStartWithFlagsThatKropKnows(t *testing.T) {
	installations := examples(t)
	installations["with all options"] = withOptions(t)
	installations["behind a router"] = with(t, "one-replica", values{
		"kcp.shardRouterNames": []any{"router"}, "certificates": values{"requestHeaderCA": "kcp-requestheader-ca"},
	})
	installations["behind a front-proxy"] = with(t, "in-front-of-kcp", valuesIn(t,
		"{kcp.proxyNames: [proxy], kcp.namelessProxy: true, certificates.requestHeaderCA: proxies}"))
	for name, chosen := range installations {
		for _, pod := range podsOf(t, mustRender(t, chosen)) {
			args := pod.Spec.Containers[0].Args
			output, err := exec.Command("../../bin/krop", args...).CombinedOutput()
			if err == nil || !strings.Contains(string(output), "no such file") {
				t.Errorf("%s: krop %s: %v\n%s\nwant it to miss its files, and nothing else", name, strings.Join(args, " "), err, output)
			}
			for line := range strings.Lines(string(output)) {
				if strings.Contains(line, "--") && !strings.Contains(line, "no such file") && !strings.Contains(line, "--host-in-cluster") {
					t.Errorf("%s: %s", name, line)
				}
			}
		}
	}
}

// TestContainersFindTheirFiles compares the files that flags name with what is mounted.
func TestContainersFindTheirFiles(t *testing.T) {
	for name, chosen := range examples(t) {
		for _, pod := range podsOf(t, mustRender(t, chosen)) {
			container := pod.Spec.Containers[0]
			for _, arg := range container.Args {
				_, file, _ := strings.Cut(arg, "=")
				if strings.HasPrefix(file, "/") && !isMounted(container, file) {
					t.Errorf("%s: nothing is mounted for %s", name, arg)
				}
			}
		}
	}
}

func isMounted(container corev1.Container, file string) bool {
	for _, mount := range container.VolumeMounts {
		if file == mount.MountPath || filepath.Dir(file) == mount.MountPath {
			return true
		}
	}
	return false
}

// podsOf are the pods that the chart's controllers would create.
func podsOf(t *testing.T, of rendered) []corev1.PodTemplateSpec {
	t.Helper()
	var pods []corev1.PodTemplateSpec
	for _, deployment := range all[appsv1.Deployment](t, of, "Deployment") {
		pods = append(pods, deployment.Spec.Template)
	}
	for _, job := range all[batchv1.Job](t, of, "Job") {
		pods = append(pods, job.Spec.Template)
	}
	if len(pods) == 0 {
		t.Fatal("the chart has no pods")
	}
	return pods
}

func TestReplicasAreReplacedOneAfterAnother(t *testing.T) {
	several := mustRender(t, examples(t)["replicas"])
	deployment := all[appsv1.Deployment](t, several, "Deployment")[0]
	if rolling := deployment.Spec.Strategy.RollingUpdate; rolling == nil || rolling.MaxUnavailable.IntValue() != 0 || *deployment.Spec.Replicas != 3 {
		t.Errorf("%d replicas are replaced by %+v", *deployment.Spec.Replicas, deployment.Spec.Strategy)
	}
	if budgets := all[policyv1.PodDisruptionBudget](t, several, "PodDisruptionBudget"); len(budgets) != 1 {
		t.Errorf("%d disruption budgets, want 1", len(budgets))
	}
	one := mustRender(t, examples(t)["one-replica"])
	if strategy := all[appsv1.Deployment](t, one, "Deployment")[0].Spec.Strategy.Type; strategy != appsv1.RecreateDeploymentStrategyType {
		t.Errorf("with an embedded etcd the strategy is %s, but two can't share its volume", strategy)
	}
	if budgets := all[policyv1.PodDisruptionBudget](t, one, "PodDisruptionBudget"); len(budgets) != 0 {
		t.Error("a disruption budget for one replica would keep its node from being drained")
	}
}

// TestKropIsReadyBeforeKcpReachesIt: kcp's requests arrive through the Service, which leads to pods that are ready.
func TestKropIsReadyBeforeKcpReachesIt(t *testing.T) {
	deployment := all[appsv1.Deployment](t, mustRender(t, examples(t)["one-replica"]), "Deployment")[0]
	if path := deployment.Spec.Template.Spec.Containers[0].ReadinessProbe.HTTPGet.Path; path != "/readyz?exclude=kcp" {
		t.Errorf("the readiness probe asks %s, and would wait for itself", path)
	}
}

// TestHostRightsAreThoseOfTheManifests: with host.inCluster, the chart grants what the host's operator applies otherwise.
func TestHostRightsAreThoseOfTheManifests(t *testing.T) {
	objects, err := manifests.Objects(manifests.HostRights)
	if err != nil {
		t.Fatal(err)
	}
	want := all[rbacv1.ClusterRole](t, rendered{objects: objects}, "ClusterRole")[0]
	got := all[rbacv1.ClusterRole](t, mustRender(t, examples(t)["in-front-of-kcp"]), "ClusterRole")[0]
	if own := len(want.Rules); len(got.Rules) != own+5 || !reflect.DeepEqual(got.Rules[:own], want.Rules) {
		t.Errorf("got %v, want %v and five from the values", got.Rules, want.Rules)
	}
}

// TestObjectsOfOperatorsAreValid decodes them into the operators' own types, which know all fields. all complains of others.
func TestObjectsOfOperatorsAreValid(t *testing.T) {
	full := mustRender(t, examples(t)["replicas"])
	certificates := all[certmanager.Certificate](t, full, "Certificate")
	if len(certificates) != 3 {
		t.Fatalf("%d certificates, want those for serving, for kcp and for metrics", len(certificates))
	}
	if names := certificates[0].Spec.DNSNames; len(names) != 3 || names[0] != "krop.example.org" {
		t.Errorf("krop serves as %v", names)
	}
	if names := []string{certificates[1].Spec.CommonName, certificates[2].Spec.CommonName}; names[0] != "krop" || names[1] != "prometheus" {
		t.Errorf("clients are called %v", names)
	}
	if monitors := all[monitoring.ServiceMonitor](t, full, "ServiceMonitor"); len(monitors) != 1 || len(monitors[0].Spec.Endpoints) != 1 {
		t.Errorf("monitors: %+v", monitors)
	}
	if rules := all[monitoring.PrometheusRule](t, full, "PrometheusRule"); len(rules) != 1 || len(rules[0].Spec.Groups) == 0 {
		t.Errorf("rules: %+v", rules)
	}
}

func TestDashboardArrivesAsItIs(t *testing.T) {
	want, err := os.ReadFile(filepath.Join(chartFolder, "files", "dashboard.json"))
	if err != nil {
		t.Fatal(err)
	}
	for _, config := range all[corev1.ConfigMap](t, mustRender(t, examples(t)["replicas"]), "ConfigMap") {
		if got, is := config.Data["krop.json"]; is {
			if got != string(want) {
				t.Error("the ConfigMap has another dashboard than the file")
			}
			return
		}
	}
	t.Error("no ConfigMap has the dashboard")
}
