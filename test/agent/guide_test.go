package agent

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed"
)

// reader types commands of the docs in a checkout where make playground CLUSTER=1 runs.
type reader struct {
	t           *testing.T
	folder, bin string
}

// startPlayground does what cmd/krop-playground does.
func startPlayground(t *testing.T) reader {
	playground, err := testbed.Start(t.Context(), testbed.Options{Workloads: true})
	must(t, err)
	t.Cleanup(func() { must(t, playground.Stop()) })
	own, err := playground.StartCluster(t.Context(), "cluster")
	must(t, err)
	must(t, own.StartAgent(t.Context(), 0))
	must(t, own.Connect(t.Context(), testbed.Consumer, "playground"))
	checkout, err := filepath.Abs("../..")
	must(t, err)
	r := reader{t, t.TempDir(), filepath.Join(checkout, "bin")}
	must(t, os.Symlink(filepath.Dir(playground.Kubeconfig(own.Admin)), filepath.Join(r.folder, ".playground")))
	must(t, os.Symlink(filepath.Join(checkout, "examples"), filepath.Join(r.folder, "examples")))
	return r
}

// block returns the first block of commands in a page that has the text.
func (r reader) block(page, text string) string {
	r.t.Helper()
	content, err := manual.Read(page)
	must(r.t, err)
	commands, err := content.Find("sh", text)
	must(r.t, err)
	return commands
}

// types runs commands in one shell, and returns their standard output.
func (r reader) types(user string, commands ...string) string {
	r.t.Helper()
	// kubectl waits for 30 seconds by default, which a busy machine can take.
	script := strings.ReplaceAll(strings.Join(commands, "\n"), " wait ", " wait --timeout="+patience.String()+" ")
	var stderr strings.Builder
	shell := exec.CommandContext(r.t.Context(), "bash", "-euo", "pipefail", "-c", script)
	shell.Dir, shell.Stderr = r.folder, &stderr
	shell.Env = append(os.Environ(), "KUBECONFIG=.playground/"+user+".kubeconfig", "KUBECACHEDIR="+filepath.Join(r.folder, "cache"),
		"PATH="+r.bin+string(os.PathListSeparator)+os.Getenv("PATH"))
	output, err := shell.Output()
	if err != nil {
		r.t.Fatalf("%s\n%v:\n%s%s", script, err, output, &stderr)
	}
	return string(output)
}

// TestLongTheGuidesLeadFromAClusterToAHost runs alone, since it has servers of its own.
func TestLongTheGuidesLeadFromAClusterToAHost(t *testing.T) {
	r := startPlayground(t)
	const hosts, clusters = "docs/kinds/host.md", "docs/consumers/connect-a-cluster.md"
	r.types("host", r.block(hosts, "set-credentials"))
	r.types("provider", r.block(hosts, "regions/hosts.yaml"), r.block(hosts, "regions/blueprint.yaml"))
	contains(t, r.types("provider", r.block(clusters, "regions/orders.yaml")), "orders-connection")

	contains(t, r.types("cluster", "kubectl get postgresdatabase orders -o jsonpath={.status.composition.host}"), "eu")
	namespace := r.types("host", "kubectl get statefulsets -A --field-selector=metadata.name=orders -o jsonpath='{.items[?(@.status.readyReplicas==1)].metadata.namespace}'")
	contains(t, namespace, "krop-default--")
	onHost := r.types("host", "kubectl -n "+namespace+" get secret orders-credentials -o jsonpath={.data.POSTGRES_PASSWORD}")
	if inCluster := r.types("cluster", "kubectl get secret orders-connection -o jsonpath={.data.password}"); inCluster == "" || inCluster != onHost {
		t.Errorf("the cluster has the password %q, and the host %q", inCluster, onHost)
	}

	printed := r.types("provider", r.block(clusters, "project/blueprint.yaml"), r.block(clusters, "krop connect"), r.block(clusters, "project/shop.yaml"))
	contains(t, printed, "project/shop is ready")
}
