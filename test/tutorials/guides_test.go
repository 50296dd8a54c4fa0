package tutorials

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"go.opendefense.cloud/krop/test/manual"
	"go.opendefense.cloud/krop/test/testbed/process"
)

const (
	natPage  = "docs/providers/reach-a-host-behind-nat.md"
	standIns = "Stand-ins for a tunnel"
	// The page names these addresses.
	forwardedAddress, proxyAddress = "127.0.0.1:10443", "127.0.0.1:10888"

	kubectlOfProvider = "kubectl --kubeconfig .playground/provider.kubeconfig "
	kubectlOfConsumer = "kubectl --kubeconfig .playground/consumer.kubeconfig "
	kubectlOfHost     = "kubectl --kubeconfig .playground/host.kubeconfig "
)

// It needs socat and tinyproxy on the PATH.
func TestLongTheGuidesToRestoresApprovalsAndTunnelsWorkAsShown(t *testing.T) {
	for _, program := range []string{"socat", "tinyproxy"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Fatalf("run make tunnels: %v", err)
		}
	}
	dir := unpack(t, "*")
	startPlayground(t, dir)
	r := newReader(t, dir)

	r.follow(lesson{page: "docs/providers/restart-and-restore.md"})
	checkWhatRepeatsARestore(r)

	r.follow(lesson{page: "docs/providers/approve-large-orders.md"})
	checkWhatAnApprovalCovers(r)

	r.follow(lesson{page: "docs/kinds/host.md", only: "Add a host"})
	startStandIn(r, "socat", forwardedAddress)
	proxy := startStandIn(r, "tinyproxy", proxyAddress)
	r.follow(lesson{page: natPage, without: standIns})
	checkWrongKubeconfigs(r)
	checkAnOutageOfTheProxy(r, proxy)
}

// expect runs a command that is on no page. Its output must have all parts.
func (r *reader) expect(line string, parts ...string) {
	r.t.Helper()
	r.failed = nil
	printed := r.run(line)
	if len(parts) == 0 && len(r.failed) > 0 {
		r.t.Fatalf("%s has failed:\n%s", line, printed)
	}
	for _, part := range parts {
		if !strings.Contains(printed, part) {
			r.mismatch(fmt.Sprintf("%s does not print %q, but\n%s", line, part, printed))
		}
	}
}

func checkWhatRepeatsARestore(r *reader) {
	const (
		jobs   = " jobs -A -l krop.opendefense.cloud/blueprint=storerestores "
		images = kubectlOfHost + "get" + jobs + `-o 'jsonpath=[{range .items[*]}{.metadata.name}={.spec.template.spec.containers[0].image};{end}]'`
	)
	r.expect(kubectlOfConsumer+`patch storerestore/shop-monday --type=merge -p '{"spec": {"backup": "sunday"}}'`, "immutable")
	r.expect(kubectlOfHost + "delete" + jobs)
	r.expect("sed s/monday/tuesday/ restore.yaml | " + kubectlOfConsumer + "apply -f -")
	r.expect(kubectlOfConsumer + "wait --for=condition=Ready storerestores --all")
	r.expect(images, "[restore-shop-tuesday=example.org/restore:2;]")

	r.expect(kubectlOfConsumer + "annotate --overwrite storerestore/shop-monday kro.run/graph-revision=2")
	r.expect(kubectlOfConsumer + "wait '--for=jsonpath={.status.composition.graphRevision}=2' storerestore/shop-monday")
	r.expect(kubectlOfConsumer + "wait --for=condition=Ready storerestore/shop-monday")
	r.expect(images, "restore-shop-monday=example.org/restore:2;")
}

func checkWhatAnApprovalCovers(r *reader) {
	const sizes = kubectlOfHost + "get deployments -A -l krop.opendefense.cloud/blueprint=pools -o 'jsonpath=[{.items[*].spec.replicas}]'"
	for _, step := range []struct{ workers, ready, runs string }{{"7", "False", "[8]"}, {"3", "True", "[3]"}, {"8", "True", "[8]"}} {
		r.expect(kubectlOfConsumer + `patch pool/build --type=merge -p '{"spec": {"workers": ` + step.workers + `}}'`)
		r.expect(kubectlOfConsumer + "wait --for=condition=Ready=" + step.ready + " pool/build")
		r.expect(sizes, step.runs)
	}
	r.expect(kubectlOfProvider + "get configmaps -o name | grep /approved | xargs " + kubectlOfProvider + "delete")
	r.expect(kubectlOfConsumer + "wait --for=condition=Ready=False pool/build")
	r.expect(sizes, "[8]")

	r.expect(kubectlOfConsumer + "delete pool/build")
	r.expect("sed 's/workers: 2/workers: 8/' pool.yaml | " + kubectlOfConsumer + "apply -f -")
	r.expect(kubectlOfConsumer + "wait --for=condition=Ready=False pool/build")
	r.expect(sizes, "[]")
}

// startStandIn runs the page's block with a program, until the test ends.
func startStandIn(r *reader, program, address string) *process.Process {
	r.t.Helper()
	listener, err := net.Listen("tcp", address) // nothing else may answer there
	must(r.t, err)
	must(r.t, listener.Close())
	page, err := manual.Read(natPage)
	must(r.t, err)
	script, err := page.Find("sh", "\n"+program+" ")
	must(r.t, err)
	bash, err := exec.LookPath("bash")
	must(r.t, err)
	running, err := process.Start(process.Spec{
		Name: program, Path: bash, Dir: r.dir, LogFile: filepath.Join(r.dir, program+".log"),
		Args: []string{"-c", strings.Replace(script, "\n"+program+" ", "\nexec "+program+" ", 1)},
		Env:  []string{"PATH=" + filepath.Join(r.dir, "bin") + ":" + os.Getenv("PATH")},
	})
	must(r.t, err)
	r.t.Cleanup(running.Kill)
	must(r.t, running.AwaitReady(r.t.Context(), patience, func(ctx context.Context) error {
		connection, err := new(net.Dialer).DialContext(ctx, "tcp", address)
		if err != nil {
			return err
		}
		return connection.Close()
	}))
	return running
}

func checkWrongKubeconfigs(r *reader) {
	for _, wrong := range []struct{ host, edit, want string }{
		{"edge", "s/tls-server-name: .*/tls-server-name: other.example.org/", "is for another name"},
		{"factory", "s/krop:changeme@//", "cluster.proxy-url: the proxy answers 407 Proxy Authentication Required"},
		{"factory", "s/changeme/wrong/", "cluster.proxy-url: the proxy answers 40"},
	} {
		r.expect(fmt.Sprintf("sed '%s' %s.kubeconfig > wrong.kubeconfig", wrong.edit, wrong.host))
		r.expect(kubectlOfProvider + "create secret generic wrong --from-file=kubeconfig=wrong.kubeconfig")
		r.expect("sed s/edge/wrong/ edge.yaml | "+kubectlOfProvider+"apply --dry-run=server -f -", wrong.want)
		r.expect(kubectlOfProvider + "delete secret wrong")
	}
}

func checkAnOutageOfTheProxy(r *reader, proxy *process.Process) {
	const servers = kubectlOfHost + "get deployments -A -l krop.opendefense.cloud/blueprint=depots -o 'jsonpath=[{.items[*].metadata.name}]'"
	r.expect(`sed 's/stores$/depots/; s/Store$/Depot/; s/^spec:/&\n  hosts: {names: [factory]}/' stores.yaml | ` + kubectlOfProvider + "apply -f -")
	r.expect(kubectlOfProvider + "wait --for=condition=Ready rgd/depots")
	r.expect("KUBECONFIG=.playground/consumer.kubeconfig krop bind root:provider:depots.example.org")
	r.expect("sed 's/Store/Depot/; s/shop/parts/' store.yaml | " + kubectlOfConsumer + "apply -f -")
	r.expect(kubectlOfConsumer + "wait --for=condition=Ready depot/parts")

	proxy.Kill()
	r.expect(kubectlOfProvider + "wait --for=condition=Ready=False host/factory")
	r.expect(kubectlOfProvider+"get host factory -o wide", "HostUnreachable", "cluster.proxy-url: the proxy can't be reached, or does not answer")
	r.expect(kubectlOfConsumer+`patch depot/parts --type=merge -p '{"spec": {"restarts": 1}}'`, "ServiceUnavailable")
	r.expect(kubectlOfConsumer+"delete depot/parts --timeout=15s", "timed out")
	r.expect(servers, "[parts]")

	startStandIn(r, "tinyproxy", proxyAddress)
	r.expect(kubectlOfConsumer + "wait --for=delete depot/parts")
	r.expect(servers, "[]")
}
