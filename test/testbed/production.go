package testbed

import (
	"context"
	"fmt"
	"os"

	"sigs.k8s.io/yaml"

	"go.opendefense.cloud/krop/test/testbed/pki"
)

// Groups by which kcp knows the servers of an installation.
const (
	clusterAdminGroup         = "system:kcp:logical-cluster-admin"
	externalClusterAdminGroup = "system:kcp:external-logical-cluster-admin"
)

// productionShardArgs are the flags that a shard has only behind proxies.
func (b *Bed) productionShardArgs() ([]string, error) {
	admin := b.layout.config("logical-cluster-admin.kubeconfig")
	identity := pki.Identity{Name: "logical-cluster-admin", Groups: []string{clusterAdminGroup}}
	if err := b.writeKubeconfig(admin, localhost(b.ports.shard), pki.Client, identity); err != nil {
		return nil, err
	}
	external := b.layout.config("external-logical-cluster-admin.kubeconfig")
	identity = pki.Identity{Name: "external-logical-cluster-admin", Groups: []string{externalClusterAdminGroup}}
	if err := b.writeKubeconfig(external, localhost(b.ports.kcp), pki.Client, identity); err != nil {
		return nil, err
	}
	return []string{
		fmt.Sprintf("--run-virtual-workspaces=%t", !b.options.SeparateVirtualWorkspaces),
		"--logical-cluster-admin-kubeconfig=" + admin,
		"--external-logical-cluster-admin-kubeconfig=" + external,
	}, nil
}

// startProduction starts what surrounds a root shard that is ready.
func (b *Bed) startProduction(ctx context.Context) error {
	services, err := b.startVirtualWorkspaces(ctx)
	if err != nil {
		return err
	}
	root := &Shard{Server: b.KCP, Name: RootShard, DataDir: b.layout.data("kcp-etcd")}
	if err := b.describeRouter(root, routerName, b.ports.router, services); err != nil {
		return err
	}
	// It drops the group that is above authorization.
	if b.FrontProxy, err = b.proxy(frontProxyName, frontProxyName, b.ports.kcp, b.backends(services)); err != nil {
		return err
	}
	if err := b.startTogether(ctx, root.Router, b.FrontProxy); err != nil || b.options.Topology != Sharded {
		return err
	}
	return b.AddShard(ctx, SecondShard, Routed)
}

// startVirtualWorkspaces returns the port of the root shard's virtual workspaces.
func (b *Bed) startVirtualWorkspaces(ctx context.Context) (int, error) {
	if !b.options.SeparateVirtualWorkspaces {
		return b.ports.shard, nil
	}
	server, err := b.virtualWorkspaces()
	if err != nil {
		return 0, err
	}
	return b.ports.virtualWorkspaces, b.startServer(ctx, server)
}

// virtualWorkspaces is kcp's server of virtual workspaces.
func (b *Bed) virtualWorkspaces() (*Server, error) {
	serving, err := b.pki.Server(pki.Serving, "virtual-workspaces")
	if err != nil {
		return nil, err
	}
	shard := b.layout.config("virtual-workspaces.kubeconfig")
	identity := pki.Identity{Name: "kcp-virtual-workspaces", Groups: []string{mastersGroup}}
	if err := b.writeKubeconfig(shard, localhost(b.ports.shard), pki.Client, identity); err != nil {
		return nil, err
	}
	args := append([]string{
		"--kubeconfig=" + shard,
		"--authentication-kubeconfig=" + shard,
		"--authentication-skip-lookup",
		"--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", b.ports.virtualWorkspaces),
		"--tls-cert-file=" + serving.CertFile,
		"--tls-private-key-file=" + serving.KeyFile,
		"--client-ca-file=" + b.pki.CAFile(pki.Client),
	}, b.requestHeaderArgs(frontProxyName, routerName, kropProxyName)...)
	return b.newServer("virtual-workspaces", virtualWorkspacesBinary, b.ports.virtualWorkspaces, args)
}

// describeRouter gives a shard its address of virtual workspaces, and adds the shard to the test bed. A router must pass on the
// group of the shard, so that it is not for users.
func (b *Bed) describeRouter(shard *Shard, name string, port, services int) (err error) {
	backends := b.backends(services)
	var flags []string
	if b.options.SeparateVirtualWorkspaces {
		flags = append(flags, "--authentication-drop-groups=none")
	}
	if shard.Router, err = b.proxy(name, routerName, port, backends, flags...); err != nil {
		return err
	}
	delete(backends, kropPath)
	shard.routerURL = localhost(port)
	shard.unrouted, err = b.writeMapping(name+"-unrouted", routerName, backends)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.shards[shard.Name] = shard
	return err
}

const kropPath = "/services/krop/"

// backends are the paths that a proxy maps to ports. It looks up the shard of a workspace by itself.
func (b *Bed) backends(services int) map[string]int {
	return map[string]int{"/clusters/": b.ports.shard, "/services/": services, kropPath: b.ports.krop}
}

// proxy is a kcp-front-proxy at a port. Its backends know it by the name in its certificate.
func (b *Bed) proxy(name, certificate string, port int, backends map[string]int, more ...string) (*Server, error) {
	serving, err := b.pki.Server(pki.Serving, name)
	if err != nil {
		return nil, err
	}
	mapping, err := b.writeMapping(name, certificate, backends)
	if err != nil {
		return nil, err
	}
	shard := b.layout.config(name + ".kubeconfig")
	identity := pki.Identity{Name: name, Groups: []string{mastersGroup}}
	if err := b.writeKubeconfig(shard, localhost(b.ports.shard), pki.Client, identity); err != nil {
		return nil, err
	}
	args := append([]string{
		"--mapping-file=" + mapping,
		"--root-directory=" + b.layout.data(name),
		"--root-kubeconfig=" + shard,
		"--shards-kubeconfig=" + shard,
		"--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", port),
		"--tls-cert-file=" + serving.CertFile,
		"--tls-private-key-file=" + serving.KeyFile,
		"--client-ca-file=" + b.pki.CAFile(pki.Client),
	}, more...)
	needsPeer, err := b.hasFlag(frontProxyBinary, "--shard-peer-kubeconfig", "--help")
	if err != nil {
		return nil, err
	}
	if needsPeer {
		args = append(args, "--shard-peer-kubeconfig="+shard)
	}
	server, err := b.newServer(name, frontProxyBinary, port, args)
	if err == nil {
		server.stateless = true // and it would wait for the end of every watch
	}
	return server, err
}

// mapping is one entry of a front-proxy's mapping file.
type mapping struct {
	Path            string `json:"path"`
	Backend         string `json:"backend"`
	BackendServerCA string `json:"backend_server_ca"`
	ProxyClientCert string `json:"proxy_client_cert"`
	ProxyClientKey  string `json:"proxy_client_key"`
}

// writeMapping writes the mapping file of a proxy, which shows all its backends one certificate.
func (b *Bed) writeMapping(name, certificate string, backends map[string]int) (string, error) {
	pair, err := b.pki.Client(pki.RequestHeader, pki.Identity{Name: certificate})
	if err != nil {
		return "", err
	}
	var mappings []mapping
	for path, port := range backends {
		mappings = append(mappings, mapping{
			Path: path, Backend: localhost(port), BackendServerCA: b.pki.CAFile(pki.Serving),
			ProxyClientCert: pair.CertFile, ProxyClientKey: pair.KeyFile,
		})
	}
	content, err := yaml.Marshal(mappings)
	if err != nil {
		return "", fmt.Errorf("write the mappings of %s: %w", name, err)
	}
	file := b.layout.config(name + "-mapping.yaml")
	if err := os.WriteFile(file, content, 0o600); err != nil {
		return "", fmt.Errorf("write the mappings of %s: %w", name, err)
	}
	return file, nil
}
