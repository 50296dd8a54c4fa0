package testbed

import (
	"context"
	"embed"
	"fmt"
	"path/filepath"

	"go.opendefense.cloud/krop/manifests"
	"go.opendefense.cloud/krop/pkg/apis/krop/v1alpha1"
	"go.opendefense.cloud/krop/test/testbed/pki"
)

// setup holds what the test bed's administrators apply.
//
//go:embed setup/*.yaml
var setup embed.FS

// startHost starts the host cluster: an etcd in this process, a kube-apiserver, and what Options.Workloads adds.
func (b *Bed) startHost(ctx context.Context) error {
	if !b.options.separateHost() {
		return nil
	}
	if err := b.startEtcd(ctx); err != nil {
		return err
	}
	args, err := b.hostArgs()
	if err != nil {
		return err
	}
	if b.Host, err = b.newServer("kube-apiserver", hostBinary, b.ports.host, args); err != nil {
		return err
	}
	if err := b.startServer(ctx, b.Host); err != nil {
		return err
	}
	return concurrently(ctx, b.prepareHost, b.startWorkloads, b.startOperators)
}

// addHostWorkspace makes the workspace that stands for the host, if one does.
func (b *Bed) addHostWorkspace(ctx context.Context) error {
	if b.options.WithoutHost || !b.options.HostInKCP {
		return nil
	}
	if err := b.AddUser(ctx, Host); err != nil {
		return err
	}
	if err := b.applySetup(ctx, Host, Host.Workspace(), "enter.yaml", kropUser); err != nil {
		return err
	}
	return b.prepareHost(ctx)
}

// prepareHost applies manifests/host as the host's operator does: krop's user there has these rights and no others.
// Its subfolder has the rights on workloads. It also opens the namespace default to all providers.
func (b *Bed) prepareHost(ctx context.Context) error {
	if b.options.WithoutKrop {
		return nil
	}
	b.say("preparing the host with %s", manifests.HostFolder)
	_, err := b.Kubectl(Host).Run(ctx, "apply", "-f", filepath.Join(b.options.Checkout, manifests.HostFolder),
		fmt.Sprintf("--recursive=%t", b.options.Workloads))
	if err != nil {
		return err
	}
	_, err = b.Kubectl(Host).Run(ctx, "annotate", "--overwrite", "namespace", "default", v1alpha1.AnnotationOpenTo+"="+v1alpha1.OpenToAll)
	return err
}

// hostTokenKey signs the tokens of the host's ServiceAccounts.
const hostTokenKey = "host-service-account"

// hostArgs are the flags of the kube-apiserver.
func (b *Bed) hostArgs() ([]string, error) {
	args, err := b.apiServerArgs(b.ports.host, b.ports.hostEtcd)
	if err != nil {
		return nil, err
	}
	audit, err := b.hostAuditArgs()
	return append(append(args, "--disable-admission-plugins="+b.disabledAdmission()), audit...), err
}

// apiServerArgs are the flags that the host shares with other clusters.
func (b *Bed) apiServerArgs(port, etcdPort int) ([]string, error) {
	serving, err := b.pki.Server(pki.Serving, "host")
	if err != nil {
		return nil, err
	}
	etcd, err := b.pki.Client(pki.Etcd, pki.Identity{Name: "kube-apiserver"})
	if err != nil {
		return nil, err
	}
	tokens, err := b.pki.SigningKey(hostTokenKey)
	if err != nil {
		return nil, err
	}
	return []string{
		"--bind-address=127.0.0.1",
		fmt.Sprintf("--secure-port=%d", port),
		"--tls-cert-file=" + serving.CertFile,
		"--tls-private-key-file=" + serving.KeyFile,
		"--client-ca-file=" + b.pki.CAFile(pki.HostClient),
		"--authorization-mode=RBAC",
		"--etcd-servers=" + localhost(etcdPort),
		"--etcd-cafile=" + b.pki.CAFile(pki.Etcd),
		"--etcd-certfile=" + etcd.CertFile,
		"--etcd-keyfile=" + etcd.KeyFile,
		"--service-account-issuer=" + localhost(port),
		"--service-account-key-file=" + tokens,
		"--service-account-signing-key-file=" + tokens,
		"--service-cluster-ip-range=10.0.0.0/24",
		"--kubelet-preferred-address-types=InternalIP",
		"--endpoint-reconciler-type=none",
	}, nil
}

// disabledAdmission is the admission plugin that would wait for a controller which does not run.
func (b *Bed) disabledAdmission() string {
	if b.options.Workloads {
		return "TaintNodesByCondition"
	}
	return "ServiceAccount"
}
