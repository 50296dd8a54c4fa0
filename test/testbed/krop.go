package testbed

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"go.opendefense.cloud/krop/test/testbed/pki"
)

// describeKrop says how krop is run.
func (b *Bed) describeKrop() error {
	if b.options.WithoutKrop {
		return nil
	}
	var err error
	if !b.options.externalEtcd() {
		b.Krop, err = b.AnotherKrop("krop", b.ports.krop)
		return err
	}
	if b.Krop, err = b.AnotherKrop("krop", b.replicaPorts.first); err != nil {
		return err
	}
	b.SecondKrop, err = b.describeReplica("krop-second", b.replicaPorts.second, secondReplica, nil)
	return err
}

// AllMayProvide is the flag of krop bootstrap that lets any user of a bed prepare its workspace. A later run has to repeat it.
const AllMayProvide = "--bind-group=system:authenticated"

// bootstrapKrop sets up krop's own workspace, as the administrator of kcp does once.
func (b *Bed) bootstrapKrop(ctx context.Context) error {
	if b.options.WithoutKrop {
		return nil
	}
	b.say("setting up root:krop")
	if b.options.Topology == Sharded { // kcp would choose at random
		if err := b.applySetup(ctx, Admin, rootWorkspace, "workspace.yaml", kropUser); err != nil {
			return err
		}
	}
	command := exec.CommandContext(ctx, b.options.binary(kropBinary), "bootstrap",
		"--kubeconfig="+b.Kubeconfig(Admin), "--krop-user="+kropUser, "--external-url="+b.virtualWorkspacesURL(), AllMayProvide)
	output, err := command.CombinedOutput()
	if logErr := os.WriteFile(b.layout.log("krop-bootstrap"), output, 0o600); logErr != nil {
		return fmt.Errorf("keep the output of krop bootstrap: %w", logErr)
	}
	if err != nil {
		return fmt.Errorf("krop bootstrap: %w\n%s", err, output)
	}
	return nil
}

func (b *Bed) startKrop(ctx context.Context) error {
	if b.options.WithoutKrop {
		return nil
	}
	if err := b.startMembers(ctx); err != nil {
		return err
	}
	if b.options.Replicated {
		return b.startReplicas(ctx)
	}
	return b.startServer(ctx, b.Krop)
}

// KropURL is where krop itself listens. In production only a proxy and the test bed talk to it there.
func (b *Bed) KropURL() string { return localhost(b.ports.krop) }

// kropArgs are the flags of krop serve.
func (b *Bed) kropArgs(of replica) ([]string, error) {
	serving, err := b.pki.Server(pki.Serving, "krop")
	if err != nil {
		return nil, err
	}
	proxy, err := b.pki.Client(pki.RequestHeader, pki.Identity{Name: kropProxyName})
	if err != nil {
		return nil, err
	}
	kubeconfigs, err := b.kropKubeconfigs()
	if err != nil {
		return nil, err
	}
	args := append([]string{
		"serve",
		"--bind-address=127.0.0.1",
		"--tls-cert-file=" + serving.CertFile,
		"--tls-private-key-file=" + serving.KeyFile,
		"--client-ca-file=" + b.pki.CAFile(pki.Client),
		"--shard-names=" + shardName,
		"--external-url=" + b.virtualWorkspacesURL(),
		"--virtual-workspaces-url=" + b.exportsURL(),
		"--proxy-client-cert-file=" + proxy.CertFile,
		"--proxy-client-key-file=" + proxy.KeyFile,
	}, kubeconfigs...)
	storage, err := b.storageArgs(of)
	if err != nil {
		return nil, err
	}
	args = append(args, b.requestHeaderArgs(frontProxyName)...)
	args = append(args, storage...)
	if b.options.proxied() {
		args = append(args, "--shard-router-names="+routerName)
	}
	newer, err := b.newerArgs()
	return append(args, newer...), err
}

// newerArgs are the flags that an older krop lacks. The binary is asked which of them it has.
func (b *Bed) newerArgs() ([]string, error) {
	help, err := exec.Command(b.options.binary(kropBinary), "serve", "--help").Output()
	if err != nil {
		return nil, fmt.Errorf("krop serve --help: %w", err)
	}
	args := []string{"--allowed-addresses=127.0.0.1,::1", "--allowed-plaintext-addresses=127.0.0.1,::1"}
	if b.options.RedirectWatches {
		args = append(args, "--watch-redirect="+b.watchRedirect())
	}
	return slices.DeleteFunc(args, func(arg string) bool {
		flag, _, _ := strings.Cut(arg, "=")
		return !slices.Contains(strings.Fields(string(help)), flag)
	}), nil
}

// watchRedirect says how users reach krop.
func (b *Bed) watchRedirect() string {
	if b.options.proxied() {
		return "same-origin"
	}
	return b.KropURL()
}

// storageArgs say where krop keeps its data.
func (b *Bed) storageArgs(of replica) ([]string, error) {
	if b.Etcd == nil {
		return []string{"--data-dir=" + b.layout.data("krop")}, nil
	}
	servers := "--etcd-servers=" + b.joinMembers(func(m *EtcdMember) string { return b.etcdURL(m.addressFor(of)) })
	if !b.options.Replicated {
		return []string{servers}, nil
	}
	pair, err := b.pki.Client(pki.Etcd, pki.Identity{Name: kropUser})
	return []string{servers, "--etcd-cafile=" + b.pki.CAFile(pki.Etcd), "--etcd-certfile=" + pair.CertFile, "--etcd-keyfile=" + pair.KeyFile}, err
}

// exportsURL is where krop reaches the virtual workspaces of exports. Their advertised address is krop itself
// in the small topology, and the router in production.
func (b *Bed) exportsURL() string {
	if b.options.proxied() {
		return localhost(b.ports.router)
	}
	return b.kcpURL()
}

// kcpURL is where krop reaches kcp.
func (b *Bed) kcpURL() string {
	if b.Proxies != nil {
		return localhost(b.Proxies.KCP.Port())
	}
	return localhost(b.ports.kcp)
}

// hostURL is where krop reaches the host.
func (b *Bed) hostURL() string {
	if b.Proxies != nil {
		return localhost(b.Proxies.Host.Port())
	}
	return b.serverURL(Host)
}

const kropHostKubeconfig = "krop-host.kubeconfig"

// kropKubeconfigs are krop's own user in kcp and on the host.
func (b *Bed) kropKubeconfigs() ([]string, error) {
	krop := pki.Identity{Name: kropUser}
	kcp := b.layout.config("krop.kubeconfig")
	if err := b.writeKubeconfig(kcp, b.kcpURL(), pki.Client, krop); err != nil {
		return nil, err
	}
	if b.options.WithoutHost {
		return []string{"--kubeconfig=" + kcp}, nil
	}
	host := b.layout.config(kropHostKubeconfig)
	if err := b.writeKubeconfig(host, b.hostURL(), b.hostAuthority(), krop); err != nil {
		return nil, err
	}
	return []string{"--kubeconfig=" + kcp, "--host-kubeconfig=" + host}, nil
}

// AnotherKrop describes a krop beside the first one, at a port and with flags of its own. Whoever starts it ends it.
// The port 0 stands for one that no other server or connection takes.
func (b *Bed) AnotherKrop(name string, port int, flags ...string) (_ *Server, err error) {
	if port == 0 {
		if port, err = b.findFree(1); err != nil {
			return nil, err
		}
	}
	return b.describeReplica(name, port, firstReplica, flags)
}

func (b *Bed) describeReplica(name string, port int, which replica, flags []string) (*Server, error) {
	args, err := b.kropArgs(which)
	if err != nil {
		return nil, err
	}
	args = append(args, b.options.KropFlags...)
	args = append(args, fmt.Sprintf("--secure-port=%d", port))
	server, err := b.newServer(name, kropBinary, port, append(args, flags...))
	if err != nil {
		return nil, err
	}
	server.spec.Env = append(server.spec.Env, b.options.KropEnv...)
	server.spec.Launcher = b.options.KropLauncher
	return server, nil
}
