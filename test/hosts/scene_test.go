package hosts

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/tools/clientcmd"

	"go.opendefense.cloud/krop/test/poll"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/proxy"
)

// patience is far more than krop needs on a busy machine. The resync is an hour, so whatever happens within it has an event as its cause.
const patience = 90 * time.Second

func (a actor) run(t *testing.T, script string, args ...any) string {
	t.Helper()
	output, err := a.try(t.Context(), "", fmt.Sprintf(script, args...))
	must(t, err)
	return output
}

func (a actor) apply(t *testing.T, manifests string) string {
	t.Helper()
	output, err := a.try(t.Context(), manifests, "kubectl apply -f -")
	must(t, err)
	return output
}

// fails runs a script that has to fail with all of these texts.
func (a actor) fails(t *testing.T, stdin, script string, want ...string) {
	t.Helper()
	output, err := a.try(t.Context(), stdin, script)
	if err == nil {
		t.Fatalf("%s has succeeded: %s", script, output)
	}
	contains(t, output, want...)
}

// await repeats a script until it prints a text.
func (a actor) await(t *testing.T, want, script string, args ...any) string {
	t.Helper()
	return await(t, want, func() string {
		output, _ := a.try(t.Context(), "", fmt.Sprintf(script, args...))
		return output
	})
}

var await = poll.Within(patience).Contains

func contains(t *testing.T, got string, want ...string) {
	t.Helper()
	for _, part := range want {
		if !strings.Contains(got, part) {
			t.Fatalf("%q is not in: %s", part, got)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func secret(name, kubeconfig string) string {
	return fmt.Sprintf("apiVersion: v1\nkind: Secret\nmetadata: {name: %s}\nstringData: {kubeconfig: %q}\n---\n", name, kubeconfig)
}

func host(name, more string) string {
	return fmt.Sprintf("apiVersion: krop.opendefense.cloud/v1alpha1\nkind: Host\nmetadata: {name: %[1]s}\n"+
		"spec: {kubeconfigSecretRef: {namespace: default, name: %[1]s}, %[2]s}\n---\n", name, more)
}

// awaitHost waits until a Host's condition Ready has a reason, and returns its message.
func (a actor) awaitHost(t *testing.T, name, reason string) string {
	t.Helper()
	return a.await(t, reason+": ", "kubectl get host %s -o jsonpath='{.status.conditions[0].reason}: {.status.conditions[0].message}'", name)
}

// toSecond is a kubeconfig of krop's user in the second cluster.
func toSecond(t *testing.T) string {
	t.Helper()
	kubeconfig, err := kubeconfigOfSecond(second.Krop.Host, second.Krop.BearerToken)
	must(t, err)
	return kubeconfig
}

// throughProxy is toSecond over a network that the test can disturb.
func throughProxy(t *testing.T) (*proxy.Proxy, string) {
	t.Helper()
	network, err := proxy.Listen("127.0.0.1:0", strings.TrimPrefix(second.Krop.Host, "https://"))
	must(t, err)
	t.Cleanup(func() { must(t, network.Close()) })
	kubeconfig, err := kubeconfigOfSecond(fmt.Sprintf("https://127.0.0.1:%d", network.Port()), second.Krop.BearerToken)
	must(t, err)
	return network, kubeconfig
}

// accountOnSecond creates a ServiceAccount with the rights of krop manifests host, and returns its kubeconfig.
func accountOnSecond(t *testing.T, name, flags string) string {
	t.Helper()
	token := us.run(t, "krop manifests host --service-account=kube-system/%[1]s %[2]s | kubectl apply -f - >/dev/null; kubectl -n kube-system create token %[1]s", name, flags)
	kubeconfig, err := kubeconfigOfSecond(second.Krop.Host, token)
	must(t, err)
	return kubeconfig
}

// api is a kind whose instances have a ConfigMap on a host. It has the label note=NAME.
type api struct {
	kind string
	// hosts is spec.hosts, and namespace that of the template.
	hosts, namespace string
}

func (a api) plural() string { return strings.ToLower(a.kind) + "s" }

func (a api) blueprint() string {
	return fmt.Sprintf(`
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: %s}
spec:
  schema:
    group: example.org
    apiVersion: v1alpha1
    kind: %s
    spec: {region: string | default="eu", namespace: string | default=""}
  hosts: %s
  defaultTarget: host
  resources:
  - id: note
    shared: %t
    template:
      apiVersion: v1
      kind: ConfigMap
      metadata: {namespace: %q, name: "${schema.metadata.name}", labels: {note: "${schema.metadata.name}"}}
      data: {text: wanted, namespace: "${schema.metadata.namespace}"}
`, a.plural(), a.kind, a.hosts, a.letsConsumersChoose(), a.namespace)
}

func (a api) letsConsumersChoose() bool {
	return strings.Contains(a.namespace, "${") && !strings.Contains(a.hosts, "Isolated")
}

// offer publishes the API, and has consumers bind it.
func (a api) offer(t *testing.T, to ...actor) {
	t.Helper()
	provider.apply(t, a.blueprint())
	for _, each := range to {
		must(t, bed.Bind(t.Context(), each.user(), testbed.Provider, a.plural()))
	}
}

func (a api) instance(name, spec string) string {
	return fmt.Sprintf(`{"apiVersion": "example.org/v1alpha1", "kind": %q, "metadata": {"name": %q}, "spec": {%s}}`, a.kind, name, spec)
}

// post creates an instance with one request, which kubectl would repeat after a 503. It returns the answer.
func (a api) post(t *testing.T, as actor, name, spec string) string {
	t.Helper()
	config, err := clientcmd.BuildConfigFromFlags("", string(as))
	must(t, err)
	answer, err := discovery.NewDiscoveryClientForConfigOrDie(config).RESTClient().Post().MaxRetries(0).SetHeader("Content-Type", "application/json").
		AbsPath("/apis/example.org/v1alpha1/namespaces/default", a.plural()).Body([]byte(a.instance(name, spec))).DoRaw(t.Context())
	return fmt.Sprintf("%s (%v)", answer, err)
}

// notes lists namespace, name and text of the ConfigMaps of the instances with a name.
const notes = `kubectl get configmaps -A -l note=%s -o jsonpath='[{range .items[*]}{.metadata.namespace}/{.metadata.name}={.data.text} {end}]'`

// revertsDrift shows that krop watches the cluster.
func (a actor) revertsDrift(t *testing.T, name string) {
	t.Helper()
	a.run(t, "kubectl delete configmaps -A -l note=%s --wait=false", name)
	a.await(t, "=wanted", notes, name)
}

func (a actor) hasNoNote(t *testing.T, name string) {
	t.Helper()
	contains(t, a.run(t, notes, name), "[]")
}
