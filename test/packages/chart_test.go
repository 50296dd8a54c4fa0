package packages

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"helm.sh/helm/v4/pkg/chart/common/util"
	"helm.sh/helm/v4/pkg/chart/v2/loader"
	"helm.sh/helm/v4/pkg/engine"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"
)

const chartFolder = "../../charts/krop"

type values = map[string]any

// rendered is what helm install would apply and print.
type rendered struct {
	objects []*unstructured.Unstructured
	notes   string
}

// render does what helm install does before it talks to a cluster.
func render(chosen values) (rendered, error) { return renderChart(chartFolder, chosen) }

func renderChart(folder string, chosen values) (rendered, error) {
	return renderRelease(folder, "krop", namespace, chosen)
}

func renderRelease(folder, name, namespace string, chosen values) (rendered, error) {
	return renderWith(engine.Engine{}, folder, name, namespace, chosen)
}

func renderWith(helm engine.Engine, folder, name, namespace string, chosen values) (rendered, error) {
	chart, err := loader.Load(folder)
	if err != nil {
		return rendered{}, err
	}
	release := common.ReleaseOptions{Name: name, Namespace: namespace, Revision: 1, IsInstall: true}
	all, err := util.ToRenderValues(chart, chosen, release, nil)
	if err != nil {
		return rendered{}, err
	}
	files, err := helm.Render(chart, all)
	if err != nil {
		return rendered{}, err
	}
	out := rendered{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if strings.HasSuffix(name, "NOTES.txt") {
			out.notes = files[name]
			continue
		}
		objects, err := objectsIn(files[name])
		if err != nil {
			return rendered{}, errors.Join(errors.New(name), err)
		}
		out.objects = append(out.objects, objects...)
	}
	return out, nil
}

func objectsIn(text string) (objects []*unstructured.Unstructured, err error) {
	decoder := utilyaml.NewYAMLOrJSONDecoder(bytes.NewReader([]byte(text)), 4096)
	for {
		object := &unstructured.Unstructured{}
		switch err := decoder.Decode(&object.Object); {
		case errors.Is(err, io.EOF):
			return objects, nil
		case err != nil:
			return nil, err
		case len(object.Object) > 0:
			objects = append(objects, object)
		}
	}
}

// all finds the objects of a kind, and converts them.
func all[T any](t *testing.T, in rendered, kind string) []T {
	t.Helper()
	var found []T
	for _, object := range in.objects {
		if object.GetKind() != kind {
			continue
		}
		var typed T
		if err := runtime.DefaultUnstructuredConverter.FromUnstructuredWithValidation(object.Object, &typed, true); err != nil {
			t.Errorf("%s %s: %v", kind, object.GetName(), err)
		}
		found = append(found, typed)
	}
	return found
}

// examples are the values that the chart shows to people.
func examples(t *testing.T) map[string]values {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(chartFolder, "examples", "*.yaml"))
	if err != nil || len(files) == 0 {
		t.Fatalf("%d examples, %v", len(files), err)
	}
	found := map[string]values{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		chosen := values{}
		if err := yaml.UnmarshalStrict(text, &chosen); err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		found[strings.TrimSuffix(filepath.Base(file), ".yaml")] = chosen
	}
	return found
}

// with is an example with some values changed, each named by its path.
func with(t *testing.T, example string, changes values) values {
	t.Helper()
	chosen := examples(t)[example]
	if chosen == nil {
		t.Fatalf("there is no example %s", example)
	}
	for path, value := range changes {
		if err := unstructured.SetNestedField(chosen, value, strings.Split(path, ".")...); err != nil {
			t.Fatal(err)
		}
	}
	return chosen
}

func mustRender(t *testing.T, chosen values) rendered {
	t.Helper()
	out, err := render(chosen)
	if err != nil {
		t.Fatal(err)
	}
	return out
}

func TestWrongValuesFailWithASentence(t *testing.T) {
	for _, c := range []struct {
		example string
		changes values
		want    string
	}{
		{"one-replica", values{"replicas": int64(2)}, "replicas is 2, which needs storage.etcd.servers"},
		{"one-replica", values{"image.repository": ""}, "image.repository is required: push the image"},
		{"with-kcp-chart", values{"kcp.withoutForwarding": true, "certificates.proxyClient": "proxy"}, "only for forwarding"},
		{"with-kcp-chart", values{"certificates.serving": "kcp-ca"}, "certificates.serving names an authority of kcp"},
		{"with-kcp-chart", values{"certificates.kcpClient": "kcp-client-ca"}, "certificates.kcpClient names an authority of kcp"},
		{"one-replica", values{"externalURL": ""}, "externalURL is required"},
		{"one-replica", values{"externalURL": "http://krop:7443"}, `externalURL is "http://krop:7443", which is not an address like https://host:port`},
		{"one-replica", values{"kcp.kubeconfigSecret": ""}, "kcp.kubeconfigSecret or kcp.url is required"},
		{"one-replica", values{"kcp.url": "https://kcp:6443"}, "kcp.kubeconfigSecret and kcp.url exclude each other"},
		{"one-replica", values{"kcp.proxyNames": []any{"proxy"}}, "need certificates.requestHeaderCA"},
		{"one-replica", values{"certificates": values{"requestHeaderCA": "ca"}}, "certificates.requestHeaderCA needs kcp.proxyNames or kcp.shardRouterNames"},
		{"one-replica", values{"certificates": values{"proxyClient": "proxy"}}, "certificates.proxyClient needs kcp.virtualWorkspacesURL"},
		{"one-replica", values{"storage": values{"etcd": values{"secret": "etcd"}}}, "storage.etcd.secret needs storage.etcd.servers"},
		{"one-replica", values{"host": values{"inCluster": true, "kubeconfigSecret": "host"}}, "host.inCluster and host.kubeconfigSecret exclude each other"},
		{"one-replica", values{"bootstrap": values{"enabled": true}}, "bootstrap.enabled needs bootstrap.kubeconfigSecret"},
		{"one-replica", values{"monitoring": values{"serviceMonitor": values{"enabled": true}}}, "monitoring.serviceMonitor.enabled needs monitoring.names"},
		{"replicas", values{"certManager.proxyClient": values{"name": "ca"}}, "certManager.proxyClient needs certificates.proxyClient"},
		{"one-replica", values{"certManager": values{"metricsClient": values{"name": "ca"}}}, "certManager.metricsClient needs monitoring.names"},
		{"one-replica", values{"certManager": values{"kcpClient": values{"name": "ca"}}}, "certManager.kcpClient needs kcp.url"},
		{"one-replica", values{"host": values{"rules": []any{values{"apiGroups": []any{""}, "resources": []any{"pods"}, "verbs": []any{"get"}}}}}, "host.rules needs host.inCluster"},
		{"one-replica", values{"host.identity": "4f1c"}, "host.identity needs host.inCluster or host.kubeconfigSecret"},
		{"one-replica", values{"host.functionEgress": []any{"*"}}, "need host.functionNamespace"},
		{"one-replica", values{"registryProxy.loginSecret": "login"}, "need registryProxy.url"},
		{"one-replica", values{"kcp.namelessProxy": true}, "kcp.namelessProxy needs certificates.requestHeaderCA"},
		{"one-replica", values{"kcp.fullname": "kcp"}, "need kcp.release"},
		{"one-replica", values{"kcp.release": "kcp"}, "kcp.release and kcp.kubeconfigSecret exclude each other"},
		{"with-kcp-chart", values{"bootstrap.enabled": true}, "kcp.release and bootstrap.enabled exclude each other"},
		{"with-kcp-chart", values{"certificates.clientCA": "users"}, "kcp.release and certificates.clientCA exclude each other"},
		{"with-kcp-chart", values{"certificates.authorityKey": "ca.crt"}, "kcp.release and certificates.authorityKey exclude each other"},
		{"one-replica", values{"kcp.shardNames": []any{}}, "kcp.shardNames is required"},
		{"with-kcp-chart", values{"kcp.user": "kcp-shard"}, "kcp-shard is the name of a shard"},
		{"replicas", values{"backup.enabled": true}, "needs backup.volume.existingClaim, which is ReadWriteMany"},
		{"one-replica", values{"backup.enabled": true, "backup.volume.existingClaim": "krop"}, "backups need a second volume"},
		{"one-replica", values{"backup.enabled": true, "backup.volume": nil}, "upgrade with --reset-then-reuse-values"},
		// What values.schema.json finds.
		{"one-replica", values{"backup.interval": "0s"}, "at '/backup/interval'"},
		{"one-replica", values{"backup.keep": int64(0)}, "at '/backup/keep'"},
		{"one-replica", values{"registryProxy.url": "http://user:password@proxy"}, "at '/registryProxy/url'"},
		{"one-replica", values{"certificates.authorityKey": "tls.key"}, "at '/certificates/authorityKey'"},
		{"one-replica", values{"orphanGracePeriod": "3d"}, "at '/orphanGracePeriod'"},
		{"one-replica", values{"kcp.workspace": "root/krop"}, "at '/kcp/workspace'"},
		{"one-replica", valuesIn(t, "env: [{name: GOGC, value: 50}]"), "at '/env/0/value'"},
		{"one-replica", valuesIn(t, "topologySpreadConstraints: [{maxSkew: 1}]"), "at '/topologySpreadConstraints/0'"},
		{"one-replica", values{"replicaCount": int64(2)}, "additional properties 'replicaCount' not allowed"},
		{"one-replica", values{"replicas": "two"}, "at '/replicas': got string, want integer"},
		{"one-replica", values{"service": values{"type": "Ingress"}}, "at '/service/type': value must be one of"},
	} {
		_, err := render(with(t, c.example, c.changes))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%v: %v\nwant %s", c.changes, err, c.want)
		}
	}
}

func TestNotesSayWhatToDoNext(t *testing.T) {
	for name, chosen := range examples(t) {
		notes := mustRender(t, chosen).notes
		_, bootstraps := chosen["bootstrap"]
		bootstraps = bootstraps || name == "with-kcp-chart"
		if told := strings.Contains(notes, "krop bootstrap --kubeconfig=admin.kubeconfig"); told == bootstraps {
			t.Errorf("%s: notes tell to run krop bootstrap: %t, and the chart does it: %t", name, told, bootstraps)
		}
		if !strings.Contains(notes, "rollout status deployment/krop") || !strings.Contains(notes, "manifests/provider") {
			t.Errorf("%s: %s", name, notes)
		}
	}
}
