package testbed

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"k8s.io/client-go/tools/clientcmd"

	"go.opendefense.cloud/krop/test/testbed/pki"
)

// The names of the shards of TwoShards.
const (
	RootShard   = "root"
	SecondShard = "beta"
)

const (
	// shardPortCount is a shard's own port, and the two of its etcd.
	shardPortCount = 3
	// rootShardContext is the context that kcp reads from --root-shard-kubeconfig-file.
	rootShardContext = "shard-base"
)

// TwoShards is a test bed without a host, whose kcp has two shards behind a front-proxy and can migrate workspaces. The usual
// workspaces are on the root shard, which krop asks. kcp puts a later one on either shard, unless it has a location.
type TwoShards struct {
	*Bed
	// Second is the second shard. It serves its own virtual workspaces.
	Second *Server

	front *Server
}

// StartTwoShards is like Start. The flags are added to those of krop serve.
func StartTwoShards(ctx context.Context, kropFlags ...string) (*TwoShards, error) {
	options, err := Options{WithoutHost: true, KropFlags: kropFlags}.complete()
	if err != nil {
		return nil, err
	}
	b := &TwoShards{}
	if b.Bed, err = open(options); err != nil {
		return nil, err
	}
	for _, step := range []func() error{b.describeRoot, b.describeSecond, b.describeKrop, func() error { return b.startInOrder(ctx) }} {
		if err := step(); err != nil {
			return nil, errors.Join(err, b.Stop())
		}
	}
	return b, nil
}

// startInOrder starts the second shard last, so that kcp can't choose it for the usual workspaces.
func (b *TwoShards) startInOrder(ctx context.Context) error {
	for _, server := range []*Server{b.KCP, b.front} {
		if err := b.startServer(ctx, server); err != nil {
			return err
		}
	}
	if err := concurrently(ctx, b.addWorkspaces, b.bootstrapKrop); err != nil {
		return err
	}
	if err := concurrently(ctx, b.startKrop, func(ctx context.Context) error { return b.startServer(ctx, b.Second) }); err != nil {
		return err
	}
	return b.prepareTenants(ctx)
}

// describeRoot moves the shard of TwoProcesses behind a front-proxy.
func (b *TwoShards) describeRoot() error {
	args, err := b.productionShardArgs()
	if err != nil {
		return err
	}
	key, err := b.pki.SigningKey("shards")
	if err != nil {
		return err
	}
	b.KCP, err = b.shardAt("kcp", b.ports.shard, append(args,
		"--run-virtual-workspaces=true",
		"--feature-gates=LogicalClusterMigration=true",
		"--service-account-key-file="+key,
		"--service-account-private-key-file="+key,
		"--service-account-signing-key-file="+key,
	))
	if err != nil {
		return err
	}
	b.ports.virtualWorkspaces = b.ports.shard
	b.options.KropFlags = append([]string{"--virtual-workspaces-url=" + localhost(b.ports.shard)}, b.options.KropFlags...)
	b.front, err = b.frontProxy()
	return err
}

// describeSecond has the second shard use the cache server inside the root shard.
func (b *TwoShards) describeSecond() error {
	const name = "kcp-" + SecondShard
	port, err := b.findFree(shardPortCount)
	if err != nil {
		return err
	}
	root := b.layout.config("root-shard.kubeconfig")
	if err := b.writeRootKubeconfig(root); err != nil {
		return err
	}
	b.Second, err = b.shardAt(name, port, []string{
		"--shard-name=" + SecondShard,
		"--root-directory=" + b.layout.data(name),
		"--embedded-etcd-directory=" + b.layout.data(name+"-etcd"),
		fmt.Sprintf("--embedded-etcd-client-port=%d", port+1),
		fmt.Sprintf("--embedded-etcd-peer-port=%d", port+2),
		"--shard-virtual-workspace-url=" + localhost(port),
		"--root-shard-kubeconfig-file=" + root,
		"--cache-kubeconfig=" + root,
	})
	return err
}

// shardAt describes a shard like Bed.KCP at another port. A flag takes the place of an earlier one of the same name.
func (b *TwoShards) shardAt(name string, port int, flags []string) (*Server, error) {
	address := []string{fmt.Sprintf("--secure-port=%d", port), "--shard-base-url=" + localhost(port)}
	server, err := b.newServer(name, kcpBinary, port, slices.Concat(b.KCP.spec.Args, address, flags))
	if err == nil {
		server.spec.Env = b.KCP.spec.Env
		server.stateless = true // its folder is temporary
	}
	return server, err
}

func (b *TwoShards) writeRootKubeconfig(file string) error {
	identity := pki.Identity{Name: shardName, Groups: []string{mastersGroup}}
	if err := b.writeKubeconfig(file, localhost(b.ports.shard), pki.Client, identity); err != nil {
		return err
	}
	config, err := clientcmd.LoadFromFile(file)
	if err != nil {
		return fmt.Errorf("read the root shard's kubeconfig: %w", err)
	}
	config.Contexts[rootShardContext] = config.Contexts[config.CurrentContext]
	return clientcmd.WriteToFile(*config, file)
}
