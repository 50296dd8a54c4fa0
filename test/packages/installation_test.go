package packages

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"k8s.io/client-go/discovery"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"go.opendefense.cloud/krop/pkg/plane/planetest"
	"go.opendefense.cloud/krop/test/testbed"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	firstBlueprint = `
apiVersion: krop.opendefense.cloud/v1alpha1
kind: ResourceGraphDefinition
metadata: {name: greetings}
spec:
  schema: {group: example.org, apiVersion: v1alpha1, kind: Greeting, spec: {text: string}}
  resources:
  - id: original
    target: host
    template: {apiVersion: v1, kind: ConfigMap, metadata: {namespace: default, name: greeting}, data: {text: "${schema.spec.text}"}}
  - id: duplicate
    template: {apiVersion: v1, kind: ConfigMap, metadata: {name: greeting}, data: {text: "${original.data.text}"}}
`
	firstInstance = `
apiVersion: example.org/v1alpha1
kind: Greeting
metadata: {name: first}
spec: {text: hello}
`
	asAdmin = " --kubeconfig=certs/admin.kubeconfig"
)

// machine is an empty folder on a machine that has krop, kcp and kubectl.
type machine struct {
	*testing.T
	dir               string
	programs          map[string]string
	kcpPort, kropPort string
}

// testInstallation follows the admin guide. The binary creates all certificates and manifests.
func testInstallation(t *testing.T, krop string) {
	bin, err := filepath.Abs(filepath.Join(checkoutFolder, "bin"))
	must(t, err)
	m := machine{T: t, dir: t.TempDir(), kcpPort: freePort(t), kropPort: freePort(t)}
	m.programs = map[string]string{"krop": filepath.Join(m.dir, "krop"), "kcp": testbed.Program(bin, "kcp"), "kubectl": filepath.Join(bin, "kubectl")}
	must(t, os.Link(krop, m.programs["krop"])) // without the rest of the archive

	m.run("krop certificates certs --kcp-url=" + m.kcpURL() + " --external-url=" + m.kropURL())
	kcp := m.startKCP()
	m.startHost()
	m.pipe(m.run("krop manifests host"), "kubectl apply -f - --kubeconfig=host-admin")
	m.awaitReady(kcp, m.kcpURL())
	m.run("krop bootstrap --external-url=" + m.kropURL() + asAdmin)
	m.awaitReady(m.startKrop(), m.kropURL())
	binders := "kubectl get clusterrolebinding krop-binder -o jsonpath={.subjects} --server=" + m.kcpURL() + "/clusters/root:krop"
	if subjects := m.run(binders + asAdmin); subjects != "" {
		t.Errorf("%s may become providers, want only kcp's administrators", subjects)
	}

	m.addWorkspace("provider")
	m.run("krop prepare --kubeconfig=provider")
	m.pipe(firstBlueprint, "kubectl apply -f - --kubeconfig=provider")
	m.addWorkspace("consumer")
	m.run("kubectl wait --timeout=2m --for=condition=Ready rgd/greetings --kubeconfig=provider")
	m.run("krop bind root:provider:greetings.example.org --timeout=2m --kubeconfig=consumer")
	m.pipe(firstInstance, "kubectl apply -f - --kubeconfig=consumer")
	m.run("kubectl wait --timeout=2m --for=condition=Ready greeting/first --kubeconfig=consumer")
	for _, user := range []string{"consumer", "host-admin"} {
		if text := m.run("kubectl get configmaps -o jsonpath={.items[*].data.text} --kubeconfig=" + user); text != "hello" {
			t.Errorf("%s finds %q", user, text)
		}
	}

	// The printed manifests are those that bootstrap and prepare have applied.
	m.pipe(m.run("krop manifests root"), "kubectl diff --server-side -f -"+asAdmin)
	m.pipe(m.run("krop manifests provider"), "kubectl diff --server-side -f - --kubeconfig=provider")
}

func (m machine) kcpURL() string  { return "https://127.0.0.1:" + m.kcpPort }
func (m machine) kropURL() string { return "https://localhost:" + m.kropPort }

func (m machine) command(line string) *exec.Cmd {
	words := strings.Fields(line)
	command := commandIn(m.T, m.dir, m.programs[words[0]], words[1:]...)
	command.Env = []string{"HOME=" + m.dir, "PATH=" + os.Getenv("PATH")}
	return command
}

func (m machine) run(line string) string {
	m.Helper()
	return m.pipe("", line)
}

func (m machine) pipe(input, line string) string {
	m.Helper()
	m.Log(line)
	command := m.command(line)
	command.Stdin = strings.NewReader(input)
	return outputOf(m.T, command)
}

func (m machine) start(name, args string, env ...string) *process.Process {
	m.Helper()
	server, err := process.Start(process.Spec{
		Name: name, Path: m.programs[name], Args: strings.Fields(args), Env: env, Dir: m.dir, LogFile: filepath.Join(m.dir, name+".log"),
	})
	must(m.T, err)
	m.Cleanup(func() {
		if server.Kill(); m.Failed() {
			m.Log(server.Failure())
		}
	})
	return server
}

func (m machine) awaitReady(server *process.Process, address string) {
	m.Helper()
	config, err := clientcmd.BuildConfigFromFlags(address, filepath.Join(m.dir, "certs", "admin.kubeconfig"))
	must(m.T, err)
	client, err := discovery.NewDiscoveryClientForConfig(config)
	must(m.T, err)
	must(m.T, server.AwaitReady(m.Context(), 2*startTimeout, func(ctx context.Context) error {
		return client.RESTClient().Get().AbsPath("/readyz").Do(ctx).Error()
	}))
}

// hasForwarder says whether this kcp has a certificate of its own for virtual resources.
func hasForwarder(t *testing.T) bool {
	t.Helper()
	help, err := exec.CommandContext(t.Context(), testbed.Program(filepath.Join(checkoutFolder, "bin"), "kcp"), "start", "options").CombinedOutput()
	must(t, err)
	return strings.Contains(string(help), "--virtual-resource-endpoint-client-cert-file")
}

func (m machine) startKCP() *process.Process {
	forwarder := ""
	if hasForwarder(m.T) {
		forwarder = "--virtual-resource-endpoint-client-cert-file=certs/kcp-forwarder.crt --virtual-resource-endpoint-client-key-file=certs/kcp-forwarder.key"
	}
	return m.start("kcp", fmt.Sprintf(`start --feature-gates=CacheAPIs=true `+forwarder+`
		--tls-cert-file=certs/kcp.crt --tls-private-key-file=certs/kcp.key --client-ca-file=certs/client-ca.crt
		--shard-virtual-workspace-ca-file=certs/serving-ca.crt
		--shard-client-cert-file=certs/kcp-shard.crt --shard-client-key-file=certs/kcp-shard.key
		--requestheader-client-ca-file=certs/requestheader-ca.crt --requestheader-allowed-names=krop-proxy
		--requestheader-username-headers=X-Remote-User --requestheader-group-headers=X-Remote-Group
		--requestheader-extra-headers-prefix=X-Remote-Extra-
		--shard-virtual-workspace-url=%s --shard-base-url=%s
		--bind-address=127.0.0.1 --secure-port=%s --embedded-etcd-client-port=%s --embedded-etcd-peer-port=%s`,
		m.kropURL(), m.kcpURL(), m.kcpPort, freePort(m.T), freePort(m.T)), "UNSAFE_E2E_HACK_DISABLE_ETCD_FSYNC=true")
}

func (m machine) startKrop() *process.Process {
	return m.start("krop", fmt.Sprintf(`serve --kubeconfig=certs/krop.kubeconfig --shard-names=kcp-shard --client-ca-file=certs/client-ca.crt
		--tls-cert-file=certs/krop.crt --tls-private-key-file=certs/krop.key --data-dir=data --host-kubeconfig=host-krop
		--virtual-workspaces-url=%s --proxy-client-cert-file=certs/krop-proxy.crt --proxy-client-key-file=certs/krop-proxy.key
		--bind-address=127.0.0.1 --secure-port=%s`, m.kcpURL(), m.kropPort))
}

// startHost starts a kube-apiserver on which krop has no rights, and writes the kubeconfigs of its two users.
func (m machine) startHost() {
	host, err := planetest.Start(m.Context())
	must(m.T, err)
	m.Cleanup(host.Stop)
	for name, user := range map[string]*rest.Config{"host-admin": host.Admin, "host-krop": host.Krop} {
		must(m.T, clientcmd.WriteToFile(clientcmdapi.Config{
			CurrentContext: name,
			Contexts:       map[string]*clientcmdapi.Context{name: {Cluster: name, AuthInfo: name}},
			Clusters:       map[string]*clientcmdapi.Cluster{name: {Server: user.Host, InsecureSkipTLSVerify: user.Insecure}},
			AuthInfos:      map[string]*clientcmdapi.AuthInfo{name: {Token: user.BearerToken}},
		}, filepath.Join(m.dir, name)))
	}
}

// addWorkspace creates a workspace below root, and a kubeconfig of the same name.
func (m machine) addWorkspace(name string) {
	m.pipe(fmt.Sprintf(`{"apiVersion": "tenancy.kcp.io/v1alpha1", "kind": "Workspace", "metadata": {"name": %q}}`, name), "kubectl create -f -"+asAdmin)
	m.run("kubectl wait --timeout=2m --for=jsonpath={.status.phase}=Ready workspace/" + name + asAdmin)
	must(m.T, os.WriteFile(filepath.Join(m.dir, name), contentOf(m.T, filepath.Join(m.dir, "certs", "admin.kubeconfig")), 0o600))
	m.run(fmt.Sprintf("kubectl config set-cluster kcp --server=%s/clusters/root:%s --kubeconfig=%[2]s", m.kcpURL(), name))
}
