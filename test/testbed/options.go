package testbed

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"go.opendefense.cloud/krop/test/testbed/process"
)

// Topology says which processes make up kcp.
type Topology string

// The topologies.
const (
	// TwoProcesses is kcp with its virtual workspaces inside, and krop as the shard's virtual-workspace address.
	TwoProcesses Topology = "TwoProcesses"
	// Production is a shard without virtual workspaces, the virtual-workspaces server, a user-facing
	// front-proxy, and a second front-proxy that routes the shard's virtual-workspace address by path.
	Production Topology = "Production"
	// Sharded is two shards with their virtual workspaces inside, a router for each, and a user-facing front-proxy. Provider and
	// Consumer2 are on SecondShard, all other workspaces on RootShard.
	Sharded Topology = "sharded"
)

// Options say what to start. The zero value starts everything for a test.
type Options struct {
	// Dir takes kubeconfigs, logs and data, and is used again by a second start. If empty, a temporary folder
	// is used and removed by Stop, and data is not flushed to disk. KROP_TESTBED_KEEP in the environment names
	// a folder where such temporary folders are made and kept instead.
	Dir string
	// Checkout of this repository, with binaries in its bin/. If empty, the one that the working directory is in.
	Checkout string
	// BasePort is the first of PortCount consecutive ports, and of ShardPortCount more with Sharded. If zero, free ones are taken.
	BasePort int
	// Topology of kcp; TwoProcesses if empty.
	Topology Topology
	// SeparateVirtualWorkspaces runs those of the root shard in a server of their own. Its workspaces can't migrate then. The shard needs
	// the group system:masters there, so that any tenant can read through it.
	SeparateVirtualWorkspaces bool
	// WithoutHost leaves out the host cluster.
	WithoutHost bool
	// HostInKCP has the workspace root:host stand for the host cluster. It takes no kube-apiserver.
	HostInKCP bool
	// Workloads gives the host controllers, a scheduler and simulated nodes, and krop the rights of manifests/host/workloads.
	// Deployments become available and Jobs complete, but no container runs.
	Workloads bool
	// ContainerLogs are the lines that containers of these names have logged, with Workloads. Others say that they are simulated.
	ContainerLogs map[string]string
	// Sessions lets the nodes of Workloads serve exec and portforward. Commands run on this machine, for anybody who can reach its loopback
	// address, so the playground leaves this off.
	Sessions bool
	// Operators adds to Workloads what examples/certificate and examples/postgres need. cert-manager's controllers are real. Of
	// CloudNativePG only the CRDs are: the test bed plays a Cluster's status, Secret and claims.
	Operators bool
	// ManagedResources runs the Crossplane provider of hack/operators/sql on the host. Operators includes it.
	ManagedResources bool
	// AuditHost has the host record krop's requests for Bed.HostRequests.
	AuditHost bool
	// AuditNamespace has kcp record krop's requests in namespaces of this name, for Bed.KCPRequests.
	AuditNamespace string
	// PlainWorkspaces gives the users that tests add a type of workspace without kcp's APIs for tenancy and topology. kcp needs less than
	// half of the processor time for those. Provider, Consumer and Consumer2 always have the type universal.
	// Such providers also get the CRD of krop's endpoint slices only if krop may use them.
	PlainWorkspaces bool
	// WithoutKrop leaves out krop, and with it what a provider applies to use it.
	WithoutKrop bool
	// Faults prepares what tests need to disturb the servers: krop keeps its data in an etcd of its own (Bed.Etcd), a
	// second krop can join (Bed.SecondKrop), and krop's connections lead through Bed.Proxies.
	Faults bool
	// EtcdMembers is the size of that etcd; one if zero, or three with Replicated.
	EtcdMembers int
	// Replicated runs krop as a large installation does: two replicas (Bed.Replicas) behind a balancer (Bed.Balancer), on three
	// members of etcd with TLS (Bed.EtcdMembers). With Faults, a member can be cut off from its peers, and a replica from etcd.
	// The members get new ports at each start, so Dir can't be used again.
	Replicated bool
	// RedirectWatches has krop redirect users' watches: to the front-proxy's path for krop, or else to KropURL. An older krop forwards them.
	RedirectWatches bool
	// KropFlags are added to those of krop serve.
	KropFlags []string
	// KropEnv is added to the environment of krop serve, as NAME=value.
	KropEnv []string
	// KropLauncher is a command that gets krop serve as its last arguments, and replaces itself with it, as nice does.
	KropLauncher []string
	// Progress takes a line per step. If nil, nothing is said.
	Progress io.Writer
}

// complete fills in what is empty.
func (o Options) complete() (Options, error) {
	if o.Topology == "" {
		o.Topology = TwoProcesses
	}
	if o.Topology != TwoProcesses && o.Topology != Production && o.Topology != Sharded {
		return o, fmt.Errorf("there is no topology %q: use %s, %s or %s", o.Topology, TwoProcesses, Production, Sharded)
	}
	if err := o.checkFolder(); err != nil {
		return o, err
	}
	if o.Progress == nil {
		o.Progress = io.Discard
	}
	var err error
	if o.Checkout == "" {
		if o.Checkout, err = process.Checkout(); err != nil {
			return o, err
		}
	}
	if o.Faults && (o.WithoutKrop || o.HostInKCP || o.Topology == Production) {
		return o, fmt.Errorf("faults need krop, a separate host or none, and the topology %s or %s", TwoProcesses, Sharded)
	}
	if o.Replicated && o.WithoutKrop {
		return o, errors.New("replicas need krop")
	}
	if o.Replicated && o.EtcdMembers == 0 {
		o.EtcdMembers = replicatedMembers
	}
	if (o.Workloads || o.AuditHost) && !o.separateHost() {
		return o, errors.New("workloads and the host's audit log need a separate host")
	}
	if (o.Operators || o.ManagedResources) && !o.Workloads {
		return o, errors.New("operators need a host that runs workloads")
	}
	return o, o.checkBinaries()
}

// checkFolder keeps a second start from leaving out a shard that has workspaces.
func (o Options) checkFolder() error {
	if o.Dir != "" && o.Topology != Sharded && exists(layout(o.Dir).shardData(SecondShard)) {
		return fmt.Errorf("%s has the data of two shards: use the topology %s, or another folder", o.Dir, Sharded)
	}
	return nil
}

// proxied says whether kcp is behind a front-proxy, and reaches krop through a router.
func (o Options) proxied() bool { return o.Topology != TwoProcesses }

// externalEtcd says whether krop's etcd runs in processes of its own, so that there can be a second krop.
func (o Options) externalEtcd() bool { return o.Faults || o.Replicated }

// separateHost says whether the host is a cluster of its own.
func (o Options) separateHost() bool { return !o.WithoutHost && !o.HostInKCP }

// checkBinaries finds out before anything starts what is not built.
func (o Options) checkBinaries() error {
	needed := []string{kcpBinary, kubectlBinary}
	if o.separateHost() {
		needed = append(needed, hostBinary)
	}
	if o.Workloads {
		needed = append(needed, controllerManagerBinary, schedulerBinary, kwokBinary, kwokStages)
	}
	if o.Operators || o.ManagedResources {
		needed = append(needed, operatorsBinary, ManagedCRDs)
	}
	if !o.WithoutKrop {
		needed = append(needed, kropBinary)
	}
	if o.proxied() {
		needed = append(needed, frontProxyBinary)
	}
	if o.SeparateVirtualWorkspaces {
		needed = append(needed, virtualWorkspacesBinary)
	}
	if o.externalEtcd() {
		needed = append(needed, etcdBinary)
	}
	if err := checkOtherKcp(); err != nil {
		return err
	}
	for _, name := range needed {
		if _, err := os.Stat(o.binary(name)); err != nil {
			return fmt.Errorf("%w: make build testbed-binaries puts it there, unless %s names its folder", err, kcpBinariesVariable)
		}
	}
	return nil
}

// The binaries in bin/.
const (
	kcpBinary               = "kcp"
	frontProxyBinary        = "kcp-front-proxy"
	virtualWorkspacesBinary = "virtual-workspaces"
	hostBinary              = "kube-apiserver"
	controllerManagerBinary = "kube-controller-manager"
	schedulerBinary         = "kube-scheduler"
	kwokBinary              = "kwok"
	kwokStages              = "kwok-stages.yaml" // its configuration, which is built with it
	operatorsBinary         = "operators"
	operatorCRDs            = "operators.crds"
	kubectlBinary           = "kubectl"
	kropBinary              = "krop"
	etcdBinary              = "etcd"
)

// binary is the path of a binary that make builds, or that replaces it.
func (o Options) binary(name string) string { return Program(filepath.Join(o.Checkout, "bin"), name) }

// Program is the file of a program in a checkout's folder bin, unless the user has replaced it.
func Program(bin, name string) string {
	if OtherKcp() && (name == kcpBinary || name == frontProxyBinary || name == virtualWorkspacesBinary) {
		return filepath.Join(os.Getenv(kcpBinariesVariable), name)
	}
	return filepath.Join(bin, name)
}
